// `skiff save` for a cluster of the container driver.
import { rmSync } from 'node:fs';
import { open, rename } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { Command } from 'commander';
import { makeDirectorySync } from '../../../lib/fs/make-directory.ts';
import {
  type DriverCluster,
  execInNode,
  runningTarget,
  scratchPath,
} from '../../../machine/container-driver/exports.ts';
import { resolveSymlinks } from '../../../machine/data-dir/files.ts';
import { loadSavedFile } from '../../../machine/saved-cluster/exports.ts';
import { checkSavedFile } from '../commands/backup.ts';

/** The file appears complete or not at all. */
export async function save(cluster: DriverCluster, command: Command): Promise<number> {
  const [given = ''] = command.args;
  checkSavedFile(given);
  const file = resolveSymlinks(given);
  await (await loadSavedFile()).requireSavedOrEmpty(file);
  const target = await runningTarget(cluster);
  makeDirectorySync(dirname(file), 0o700);
  const [scratch, temporary] = [scratchPath(), `${file}.${process.pid}.new`];
  await using output = await open(temporary, 'wx', 0o600);
  process.once('exit', () => rmSync(temporary, { force: true }));
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));
  const args = ['with-output', scratch, 'save', scratch];
  const { code, stderr } = await execInNode(cluster, target, args, { output: output.fd, errors: 'capture' });
  if (code === 0) await output.sync().then(() => rename(temporary, file));
  (code === 0 ? process.stdout : process.stderr).write(stderr.replaceAll(scratch, () => file));
  return code;
}
