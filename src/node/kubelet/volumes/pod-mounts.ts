import { mkdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import { podUid } from '../container/pod.ts';
import type { Mounter } from './util/mounter.ts';

/** `kind` is the name of Kubernetes' volume plugin: "empty-dir", "nfs". */
export const volumeDir = (podsDir: string, pod: Pod, kind: string, name: string): string =>
  join(podsDir, podUid(pod), 'volumes', `kubernetes.io~${kind}`, name);

/** Creates a volume's directory and calls `mount`, unless something is mounted there. */
export async function ensureMounted(mounter: Mounter, dir: string, mount: () => Promise<void>): Promise<void> {
  // A stat of `dir` itself would block while its file server is down.
  if ((await mounter.mountsBelow(dirname(dir))).includes(dir)) return;
  await mkdir(dir, { recursive: true, mode: 0o750 });
  await mount();
}
