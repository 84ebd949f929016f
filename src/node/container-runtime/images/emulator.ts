import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { run } from '../../../lib/process/run.ts';
import { elf, type Machine } from '../pause/elf.ts';
import { hostMachine } from '../pause/image.ts';

/** The instructions of exit_group(0). */
const EXIT = {
  amd64: ['31ff', 'b8e7000000', '0f05'], // xor edi, edi; mov eax, 231; syscall
  arm64: ['000080d2', 'c80b80d2', '010000d4'], // mov x0, 0; mov x8, 94; svc 0
};

export const otherMachine = (): Machine => (hostMachine() === 'amd64' ? 'arm64' : 'amd64');

/**
 * The other of amd64 and arm64, if containers can run its programs. A node in a container does not see binfmt_misc, so
 * this runs a program. It does so in an empty root, where an emulator works only if it was registered with the flag F.
 */
export async function emulatedMachine(containerdDir: string): Promise<Machine | undefined> {
  const machine = otherMachine();
  let root: string | undefined;
  try {
    // Unlike /tmp and /run, the place of the images is never mounted with noexec.
    root = await mkdtemp(join(containerdDir, 'emulator-'));
    // Rosetta reads /proc/self/exe.
    await mkdir(join(root, 'proc'));
    await writeFile(join(root, 'exit'), elf(machine, Buffer.from(EXIT[machine].join(''), 'hex')), { mode: 0o700 });
    await run('unshare', ['--pid', '--kill-child', '--mount-proc', `--root=${root}`, '/exit']);
    return machine;
  } catch {
    return undefined;
  } finally {
    if (root) await rm(root, { recursive: true, force: true });
  }
}
