import type { CriClient } from '../../container-runtime/cri/client.ts';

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
