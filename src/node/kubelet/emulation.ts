import { EMULATED_ARCH_LABEL } from '../../kube/api/contracts/emulation.ts';
import { leasesOf } from '../container-runtime/containerd/orphaned-snapshots.ts';
import type { EmulatedImages } from '../container-runtime/images/emulated-images.ts';
import { emulatedMachine } from '../container-runtime/images/emulator.ts';
import type { KubeletCore } from './core.ts';

export interface Emulation {
  readonly nodeLabels: Readonly<Record<string, string>>;
  readonly images: EmulatedImages;
}

/** Undefined without an emulator, and for an external runtime, whose content store is not Skiff's to read. */
export async function findEmulation({ options, runtime, cri, clock }: KubeletCore): Promise<Emulation | undefined> {
  if (!('dataDir' in options.runtime)) return undefined;
  const containerdDir = options.runtime.dataDir;
  const architecture = await emulatedMachine(containerdDir);
  if (!architecture) return undefined;
  const { EmulatedImages } = await import('../container-runtime/images/emulated-images.ts');
  const [store, leases] = [runtime.imageStore, leasesOf(runtime.socket)];
  return {
    nodeLabels: { [EMULATED_ARCH_LABEL]: architecture },
    images: new EmulatedImages({ architecture, containerdDir, cri, store, leases, clock }),
  };
}
