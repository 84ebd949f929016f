import type { Socket } from 'node:net';
import { pods } from '../../../../kube/api/core/v1.gen.ts';
import { sendRequest } from '../../../../kube/client/http/http1.ts';
import { resourcePath } from '../../../../kube/client/http/paths.ts';
import { type Cluster, responseError } from '../kube/cluster.ts';

const UPGRADE = { connection: 'Upgrade', upgrade: 'SPDY/3.1', 'x-stream-protocol-version': 'portforward.k8s.io' };

/** Opens a pod's portforward subresource. It uses SPDY, because the WebSocket channels cannot pass on a half-close. */
export async function dialPod(cluster: Cluster, namespace: string, pod: string, signal: AbortSignal): Promise<Socket> {
  const { url, headers, agent } = await cluster.target(resourcePath(pods, namespace, pod, 'portforward'));
  return new Promise((resolve, reject) => {
    const asked = sendRequest(url, {
      method: 'POST',
      agent,
      signal,
      timeout: 30_000,
      headers: { ...headers, ...UPGRADE },
    });
    asked.once('upgrade', (_, socket, head) => {
      socket.setTimeout(0).on('error', () => socket.destroy());
      if (head.length > 0) socket.unshift(head);
      resolve(socket);
    });
    asked.once('response', (response) => void responseError(response).then(reject, reject));
    asked.once('timeout', () => asked.destroy(new Error('The API server does not answer.')));
    asked.on('error', reject).end();
  });
}
