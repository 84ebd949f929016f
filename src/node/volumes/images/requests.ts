// Carries out the requests of the provisioner and the snapshot add-on. Each can be repeated, also after a crash.
import { open, stat } from 'node:fs/promises';
import {
  type ImageOrder,
  type ImageRequest,
  type ImageResult,
  SIZED_NAME,
  SNAPSHOT_NAME,
} from '../../../kube/api/helpers/sized-volumes.ts';
import { copyConsistently, copySparse } from './consistent-read.ts';
import { writeExtents } from './extents.ts';
import { canGrowMountedExt4, defaultFileSystem, growMounted, makeFileSystem } from './file-systems.ts';
import {
  allocateNew,
  createImageFile,
  findImage,
  hasMarker,
  type Image,
  imageIn,
  requireImage,
  setMarker,
  syncImage,
} from './image.ts';
import { hostProblem, loopDevicesOf, mountPointOf, refreshSize } from './loop-devices.ts';
import type { VolumeDirectory } from './volume-directory.ts';

type Outcome = Omit<ImageOrder, 'request'>;

/** Rejects, or returns an error, if the request is to be tried again later. */
export function executeRequest(
  volumes: VolumeDirectory,
  name: string,
  request: ImageRequest,
  signal?: AbortSignal,
): Promise<Outcome> {
  return volumes.lock.run(name, async () => {
    const isVolume = SIZED_NAME.test(name);
    if (request.do === 'create' && isVolume) await create(volumes, name, request, signal);
    else if (request.do === 'snapshot' && SNAPSHOT_NAME.test(name)) await snapshot(volumes, name, request.from, signal);
    else if (request.do === 'expand' && isVolume) return expand(volumes, name, request.bytes);
    else if (request.do === 'delete' || request.do === 'cancel') return remove(volumes, name, request.do);
    else if (request.do !== 'inspect') throw new Error(`cannot ${request.do} ${name}`);
    return { result: await describe(await requireImage(volumes, name)) };
  });
}

async function describe({ file, format, bytes }: Image): Promise<ImageResult> {
  return { format, bytes, modifiedAt: Math.max(1, Math.floor((await stat(file)).mtimeMs)) };
}

/** Only a file that this call has just created is ever formatted. */
async function create(
  volumes: VolumeDirectory,
  name: string,
  { bytes, format: wanted, from }: Extract<ImageRequest, { do: 'create' }>,
  signal: AbortSignal | undefined,
): Promise<void> {
  if (volumes.has(name)) return;
  const problem = hostProblem();
  if (problem) throw new Error(problem);
  const build = (source: Image | undefined) =>
    volumes.withScratch(async (dir) => {
      const format = source?.format ?? (wanted === 'filesystem' ? defaultFileSystem() : wanted);
      // The kernel must never mount what a pod has written to a block volume.
      if (wanted === 'filesystem' ? format === 'block' : format !== wanted)
        throw new Error(`the data source has the format ${format}, and the claim asks for ${wanted}`);
      if (source && source.bytes > bytes) throw new Error('the data source is larger than the claim');
      const image = imageIn(dir, name, format, bytes);
      await createImageFile(image);
      await allocateNew(volumes, image);
      if (source) {
        await using target = await open(image.file, 'r+');
        await copyConsistently(volumes, source, (extents) => writeExtents(target, extents), signal);
        await setMarker(image, 'grow', format !== 'block' && (source.bytes < bytes || hasMarker(source, 'grow')));
      } else await makeFileSystem(image);
      await setMarker(image, 'unused', true);
      await syncImage(image);
      await volumes.install(dir, name);
    });
  if (from === undefined) await build(undefined);
  else await volumes.lock.run(from, async () => build(await requireImage(volumes, from)));
}

async function snapshot(volumes: VolumeDirectory, name: string, from: string, signal?: AbortSignal): Promise<void> {
  if (volumes.has(name)) return;
  await volumes.lock.run(from, async () => {
    const source = await requireImage(volumes, from);
    await volumes.withScratch(async (dir) => {
      const image = imageIn(dir, name, source.format, source.bytes);
      await using target = await open(image.file, 'wx', 0o600);
      await copySparse(volumes, source, target, signal);
      await setMarker(image, 'grow', hasMarker(source, 'grow'));
      await target.sync();
      await volumes.install(dir, name);
    });
  });
}

/** Its file system grows when it is next mounted. */
export async function growImage(volumes: VolumeDirectory, before: Image, bytes: number): Promise<Image> {
  const image = { ...before, bytes: Math.max(bytes, before.bytes) };
  if (image.bytes > before.bytes) {
    await volumes.requireRoom(image.bytes - before.bytes);
    await setMarker(image, 'grow', image.format !== 'block');
    await allocateNew(volumes, image, image.bytes - before.bytes);
    await syncImage(image);
  }
  return image;
}

async function expand(volumes: VolumeDirectory, name: string, bytes: number): Promise<Outcome> {
  const image = await growImage(volumes, await requireImage(volumes, name), bytes);
  const [device] = await loopDevicesOf(image.file);
  if (device) await refreshSize(device);
  const mountPoint = await mountPointOf(device);
  // A file system that is not mounted grows before a pod sees it.
  if (device && mountPoint !== undefined && hasMarker(image, 'grow')) {
    if (image.format === 'ext4' && !canGrowMountedExt4()) {
      const error = 'the agent lacks CAP_SYS_RESOURCE to grow a mounted ext4; recreate the pod to finish the expansion';
      return { error, needsRemount: true };
    }
    await growMounted(image, device, mountPoint);
  }
  return { result: await describe(image) };
}

async function remove(volumes: VolumeDirectory, name: string, how: 'delete' | 'cancel'): Promise<Outcome> {
  const image = await findImage(volumes, name);
  if (image && (how === 'delete' || hasMarker(image, 'unused'))) {
    const [device] = await loopDevicesOf(image.file);
    if (device) throw new Error(`${image.file} is still in use as ${device}`);
    await volumes.remove(name);
  }
  return { result: {} };
}
