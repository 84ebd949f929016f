// containerd never looks at a layer again once it is unpacked. A power cut or a clean-up can leave one with empty or missing files.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, rmSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { crc32 } from 'node:zlib';
import { unlessErrno } from '../../../lib/errors/errno.ts';
import { systemEnv } from '../../../lib/process/run.ts';

/** Both are beside the layer's files, so containerd removes them with it. */
const STAMP = 'skiff-stamp';
const MARK = 'skiff-damaged';

/** Covers the files' names, sizes and times, in any order. Reading their contents would take too long. */
async function stampOf(snapshotDir: string): Promise<string> {
  const format = ['-type', 'f', '-printf', '%P %s %Ts\\n', '-o', '-printf', '%P\\n'];
  const find = spawn('find', [join(snapshotDir, 'fs'), ...format], {
    env: systemEnv(),
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  let sum = 0;
  createInterface({ input: find.stdout }).on('line', (line) => {
    sum = (sum + crc32(line)) % 2 ** 48;
  });
  const [code] = await once(find, 'close');
  if (code !== 0) throw new Error(`cannot list ${snapshotDir}`);
  return `${sum}\n`;
}

/** Stamps a layer the first time. Later it marks the layer as damaged while it differs. */
export async function verifyLayer(snapshotDir: string, image: string): Promise<void> {
  const found = await stampOf(snapshotDir);
  const stamp = await readFile(join(snapshotDir, STAMP), 'utf8').catch(() => '');
  // Synced, so that it outlasts the power cut that the files do not.
  if (!/^\d+\n$/.test(stamp)) await writeFile(join(snapshotDir, STAMP), found, { flush: true });
  else if (stamp === found) rmSync(join(snapshotDir, MARK), { force: true });
  else await writeFile(join(snapshotDir, MARK), image);
}

/** An image that has this layer, if the layer is damaged. */
export const damagedImageOf = (snapshotDir: string): string | undefined =>
  unlessErrno(['ENOENT', 'ENOTDIR'], () => readFileSync(join(snapshotDir, MARK), 'utf8'));
