import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import { type AnnotatedPod, invalidRates } from '../../../kube/api/helpers/bandwidth.ts';
import type { CriClient } from '../../container-runtime/cri/client.ts';

/** Why the pod may not get a network now. With an invalid rate, containerd would leave a sandbox that it cannot remove. */
export const sandboxRefusal = (
  pod: AnnotatedPod & { readonly spec: Pick<Pod['spec'], 'hostNetwork'> },
  ofNode?: () => string | undefined,
): string | undefined => (pod.spec.hostNetwork ? undefined : (invalidRates(pod)[0] ?? ofNode?.()));

/** Creates a sandbox unless `refusal` names a reason, which is then thrown. */
export async function createUnlessRefused(
  cri: Pick<CriClient, 'stopPodSandbox' | 'removePodSandbox'>,
  refusal: () => string | undefined,
  create: () => Promise<string>,
): Promise<string> {
  const before = refusal();
  if (before) throw new Error(before);
  const id = await create();
  // The runtime may have loaded another CNI configuration in the meantime.
  const after = refusal();
  if (!after) return id;
  await cri.stopPodSandbox(id);
  await cri.removePodSandbox(id);
  throw new Error(after);
}
