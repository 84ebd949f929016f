import { DNS_POD_LABELS, isDnsPod } from '../../../kube/api/contracts/dns-pods.ts';
import type { CriClient } from './client.ts';

/** The files of the network namespaces of the node's running DNS pods. */
export async function dnsPodNetworks(cri: Pick<CriClient, 'listPodSandbox' | 'sandboxInfo'>): Promise<string[]> {
  const sandboxes = await cri.listPodSandbox({ labelSelector: DNS_POD_LABELS });
  const running = sandboxes.filter(
    ({ state, metadata: { namespace }, labels }) => state === 'SANDBOX_READY' && isDnsPod({ namespace, labels }),
  );
  const infos = await Promise.all(running.map(({ id }) => cri.sandboxInfo(id)));
  return infos.flatMap(({ netns }) => netns || []);
}
