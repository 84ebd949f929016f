import { pauseImage } from '../../../kube/api/contracts/pause-image.ts';
import { packImage } from '../oci/image.ts';
import type { Machine } from './elf.ts';
import { pauseProgram } from './program.ts';

/** The image of the sandbox's first process as an archive to import. The same bytes every time, unless a `copy` names the layer apart. */
export function packPauseImage(machine: Machine, copy?: string): Promise<Buffer> {
  const mark = copy ? [{ path: copy, type: 'directory', mode: 0o755 } as const] : [];
  return packImage({
    name: pauseImage,
    architecture: machine,
    entrypoint: ['/pause'],
    user: '65535:65535',
    files: [{ path: 'pause', type: 'file', mode: 0o755, data: pauseProgram(machine) }, ...mark],
  });
}

/** The machine that this process runs on. */
export function hostMachine(): Machine {
  if (process.arch === 'x64') return 'amd64';
  if (process.arch === 'arm64') return 'arm64';
  throw new Error(`cannot run pods on ${process.arch}: only x64 and arm64 are supported`);
}
