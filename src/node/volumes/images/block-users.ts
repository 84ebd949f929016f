// The pods that have a block volume. The agent records them, because a backup runs outside of it.
import { existsSync } from 'node:fs';
import { readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ignoreErrno } from '../../../lib/errors/errno.ts';
import { isWithin, mountOf } from '../../../lib/fs/mount-table.ts';
import type { VolumeDirectory } from './volume-directory.ts';

const SETTLE_ATTEMPTS = 500;
const SETTLE_MS = 10;

export async function recordUser(volumes: VolumeDirectory, name: string, podUid: string): Promise<void> {
  await writeFile(join(await volumes.makeWorkDirectory('block-users'), `${name}.${podUid}`), '');
}

export const forgetUser = (volumes: VolumeDirectory, name: string, podUid: string): Promise<void> =>
  rm(volumes.workPath('block-users', `${name}.${podUid}`), { force: true });

/** The file that freezes the pod of a process, given its /proc/PID/cgroup. systemd writes "_" for "-" in a slice's name. */
export function freezerOf(cgroups: string, podUid: string): string | undefined {
  const pod = `(/.*?pod${podUid.replaceAll(/[^0-9a-f]/g, '[-_]')}(?:\\.slice)?)/`;
  const [v1, v2] = [`^\\d+:freezer:${pod}`, `^0::${pod}`].map((line) => new RegExp(line, 'm').exec(cgroups)?.[1]);
  return v1 ? `/sys/fs/cgroup/freezer${v1}/freezer.state` : v2 && `/sys/fs/cgroup${v2}/cgroup.freeze`;
}

/** The freezers of the volume's running pods. */
export async function freezersOf(volumes: VolumeDirectory, name: string): Promise<string[]> {
  const records = (await readdir(volumes.workPath('block-users')).catch(ignoreErrno('ENOENT'))) ?? [];
  const uids = records.filter((record) => record.startsWith(`${name}.`)).map((record) => record.slice(name.length + 1));
  return freezersOfPods(uids);
}

export async function freezersOfPods(uids: readonly string[]): Promise<string[]> {
  const found = new Set<string>();
  for (const pid of uids.length > 0 ? (await readdir('/proc')).filter((one) => /^\d+$/.test(one)) : []) {
    const cgroups = await readFile(`/proc/${pid}/cgroup`, 'utf8').catch(() => ''); // it has exited
    for (const file of uids.flatMap((uid) => freezerOf(cgroups, uid) ?? [])) found.add(file);
  }
  return (await Promise.all([...found].map(asMounted))).filter((file) => existsSync(file));
}

/** A container without a cgroup namespace has only its own part of the hierarchy mounted. */
async function asMounted(file: string): Promise<string> {
  const hierarchy = file.endsWith('.state') ? '/sys/fs/cgroup/freezer' : '/sys/fs/cgroup';
  const root = join(hierarchy, (await mountOf(hierarchy))?.root ?? '/');
  return isWithin(root, file) && isWithin(hierarchy, root) ? join(hierarchy, relative(root, file)) : file;
}

/** A pod that has ended writes nothing either. */
export async function areFrozen(freezers: readonly string[]): Promise<boolean> {
  for (const freezer of freezers) {
    const state = freezer.endsWith('.state') ? freezer : join(dirname(freezer), 'cgroup.events');
    const text = await readFile(state, 'utf8').catch(ignoreErrno('ENOENT', 'ENODEV'));
    if (text !== undefined && !/^(FROZEN|frozen 1)$/m.test(text)) return false;
  }
  return true;
}

/** Waits a few seconds at most. A copy notices by itself if a write comes later. */
export async function untilFrozen(freezer: string): Promise<void> {
  for (let attempt = 0; attempt < SETTLE_ATTEMPTS && !(await areFrozen([freezer])); attempt++) await sleep(SETTLE_MS);
}
