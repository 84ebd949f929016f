// Stops the writes to a volume for the time of a copy. A helper process does it, so that it also ends if this one is killed.
// While the helper lives it holds a lock on the volume's directory. A marker file without that lock means that it was killed.
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { readdir, readFile, rm } from 'node:fs/promises';
import { text } from 'node:stream/consumers';
import { isImageName } from '../../../kube/api/helpers/sized-volumes.ts';
import { ignoreErrno } from '../../../lib/errors/errno.ts';
import { runProgram, systemEnv } from '../../../lib/process/run.ts';
import { spawnProgram } from '../../../lib/process/spawn-piped.ts';
import { areFrozen, freezersOfPods, untilFrozen } from './block-users.ts';
import { findImage, type Image } from './image.ts';
import { loopDevicesOf, mountPointOf } from './loop-devices.ts';
import { FREEZE } from './shell-scripts.ts';
import { ALL_VOLUMES, isGeneratedName, type VolumeDirectory } from './volume-directory.ts';

/** What the helper stops and locks. */
type Subject = Pick<Image, 'name' | 'dir' | 'format'>;

/** A directory is stopped by pausing its pods, as a block volume is. They could lock the directory itself. */
const directorySubject = (volumes: VolumeDirectory, name: string): Subject => ({
  name,
  dir: volumes.workPath('paused', name),
  format: 'block',
});

function shellArguments(
  action: 'hold' | 'resume',
  volumes: VolumeDirectory,
  image: Subject,
  targets: readonly string[],
) {
  const method = image.format === 'block' ? 'pods' : 'filesystem';
  return ['-c', FREEZE, 'sh', action, method, image.dir, volumes.workPath('frozen', image.name), ...targets];
}

/** Runs `work` while these pods are paused, whatever their volumes are. It can ask whether any were found, and still wait. */
export async function withPodsPaused<T>(
  volumes: VolumeDirectory,
  uids: readonly string[],
  work: (isPaused: () => Promise<boolean>) => Promise<T>,
): Promise<T> {
  const freezers = await freezersOfPods(uids);
  if (freezers.length === 0) return work(async () => false);
  await volumes.makeWorkDirectory('paused', ALL_VOLUMES);
  return whileFrozen(volumes, directorySubject(volumes, ALL_VOLUMES), freezers, async () => {
    for (const freezer of freezers) await untilFrozen(freezer);
    return work(() => areFrozen(freezers));
  });
}

/** Runs `work` while the volume takes no writes. `targets`: its mount point, or the freezers of a block volume's pods. */
export async function whileFrozen<T>(
  volumes: VolumeDirectory,
  image: Subject,
  targets: readonly string[],
  work: () => Promise<T>,
): Promise<T> {
  await volumes.makeWorkDirectory('frozen');
  const args = shellArguments('hold', volumes, image, targets);
  const { child } = spawnProgram('/bin/sh', args, { env: systemEnv(), cwd: '/' });
  const [exited, stderr] = [once(child, 'exit'), text(child.stderr)];
  child.stdin.on('error', () => {}); // it has exited, which is reported below
  try {
    const isFrozen = await Promise.race([once(child.stdout, 'data').then(() => true), exited.then(() => false)]);
    if (!isFrozen) throw new Error(`cannot freeze the volume: ${(await stderr).trim()}`);
    return await work();
  } finally {
    child.stdin.end();
    await exited;
    await thawIfAbandoned(volumes, image.name);
  }
}

/** Thaws a volume whose helper was killed. */
export async function thawIfAbandoned(volumes: VolumeDirectory, name: string): Promise<void> {
  const marker = volumes.workPath('frozen', name);
  if (!existsSync(marker)) return;
  if (!isImageName(name)) return resume(volumes, directorySubject(volumes, name), '');
  const image = await findImage(volumes, name);
  const [device] = image ? await loopDevicesOf(image.file) : [];
  if (!image || !device) return rm(marker, { force: true });
  const mountPoint = image.format === 'block' ? '' : await mountPointOf(device);
  // Otherwise its next mount thaws it.
  if (mountPoint === undefined) return;
  await resume(volumes, image, mountPoint);
}

async function resume(volumes: VolumeDirectory, subject: Subject, mountPoint: string): Promise<void> {
  const command = ['sh', ...shellArguments('resume', volumes, subject, [mountPoint])];
  await runProgram('flock', ['--nonblock', subject.dir, ...command], { env: systemEnv(), cwd: '/' });
}

/** The volumes that take no writes, each with the freezers of its paused pods, one to a line. Never rejects. */
export async function listFrozen(volumes: VolumeDirectory): Promise<{ name: string; freezers: string }[]> {
  const names = await readdir(volumes.workPath('frozen')).catch(() => []);
  const freezersIn = (name: string) => readFile(volumes.workPath('frozen', name), 'utf8').catch(() => ''); // it is thawed
  return Promise.all(names.map(async (name) => ({ name, freezers: await freezersIn(name) })));
}

export async function thawAbandoned(volumes: VolumeDirectory): Promise<void> {
  const names = (await readdir(volumes.workPath('frozen')).catch(ignoreErrno('ENOENT'))) ?? [];
  for (const name of names.filter(isGeneratedName)) await thawIfAbandoned(volumes, name);
}
