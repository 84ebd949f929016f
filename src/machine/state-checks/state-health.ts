// A running server works from open files and keys in memory, so it does not notice when they are lost on disk.

import { readdirSync, readlinkSync, statSync } from 'node:fs';
import { dataFile } from '../../control-plane/store/lmdb/environment.ts';
import type { CheckResult } from '../../lib/check-result.ts';
import { unlessErrno } from '../../lib/errors/errno.ts';
import { messageOf } from '../../lib/errors/message-of.ts';
import { shellQuote } from '../data-dir/invocation.ts';
import type { ClusterPaths } from '../data-dir/paths.ts';
import { pkiReader } from '../pki/key-pairs.ts';
import { checkPki } from '../pki/pki-check.ts';

const name = 'state';

/** For `skiff status`: whether the next start would find the store and keys that the server process `pid` is using. */
export function checkState(paths: ClusterPaths, pid: number): CheckResult {
  const file = dataFile(paths.database);
  const descriptor = detachedStore(file, pid);
  if (descriptor) {
    // A file that took its place may be another cluster's store.
    const copy = `install -D --backup=numbered -m 600 ${descriptor} ${shellQuote(file)}`;
    return {
      name,
      healthy: false,
      message: `${file} was deleted, moved or replaced while the server has it open`,
      remedy: `Do not stop the server before you recover the file: kill -STOP ${pid} && ${copy} && kill -KILL ${pid}`,
    };
  }
  try {
    checkPki(paths.certificates, pkiReader(paths.certificates));
  } catch (error) {
    return { name, healthy: false, message: messageOf(error), remedy: 'Repair it now: the next start will fail.' };
  }
  return { name, healthy: true, message: 'store and keys are in place' };
}

/** The /proc path of a store file that the process has open, unless that is still `file`. */
function detachedStore(file: string, pid: number): string | undefined {
  const unlessGone = <T>(action: () => T) => unlessErrno(['ENOENT', 'ENOTDIR', 'EACCES'], action);
  const identity = (path: string) => {
    const stats = unlessGone(() => statSync(path, { bigint: true }));
    return stats && `${stats.dev}:${stats.ino}`;
  };
  const open = (unlessGone(() => readdirSync(`/proc/${pid}/fd`)) ?? [])
    .map((fd) => `/proc/${pid}/fd/${fd}`)
    .filter((path) => /\/data\.mdb[^/]*$/.test(unlessGone(() => readlinkSync(path)) ?? ''));
  return open.some((path) => identity(path) === identity(file)) ? undefined : open[0];
}
