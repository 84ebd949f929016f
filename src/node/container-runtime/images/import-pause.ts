import { Readable } from 'node:stream';
import { pauseImage } from '../../../kube/api/contracts/pause-image.ts';
import type { CriClient } from '../cri/client.ts';
import { hostMachine, packPauseImage } from '../pause/image.ts';

/** Imports Skiff's pause image if it is missing: no registry has it. */
export async function importPauseImage(cri: CriClient, dataDir: string): Promise<void> {
  if (await cri.imageStatus(pauseImage)) return;
  const { importArchive } = await import('../images/load.ts');
  const archive = await packPauseImage(hostMachine());
  await importArchive({ socket: cri.endpoint, dataDir }, () => Readable.from(archive));
}
