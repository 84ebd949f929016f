import type { IncomingMessage } from 'node:http';
import { type Agent, request } from 'node:https';
import type { KubeletAddress } from '../../kube/component-base/node-connector.ts';
import { tunnelAgent } from '../../kube/component-base/node-tunnel.ts';
import { readBody } from '../../lib/async/read-body.ts';

const TIMEOUT_MS = 5_000;
/** A node with 500 pods sends about half a megabyte. */
const MAX_BYTES = 32 * 1024 * 1024;

let agent: Agent | undefined;

/** Returns the body of a GET to a kubelet. */
export async function scrapeKubelet(
  { tls, ...destination }: KubeletAddress,
  path: string,
  signal = AbortSignal.timeout(TIMEOUT_MS),
  maxBytes = MAX_BYTES,
): Promise<string> {
  // A resumed TLS session would skip the check for a revoked certificate.
  agent ??= tunnelAgent({ keepAlive: true, timeout: 30_000, maxCachedSessions: 0 });
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    request({ ...destination, ...tls, path, agent, signal }, resolve)
      .on('error', reject)
      .end();
  });
  const body = String(await readBody(response, maxBytes));
  if (response.statusCode === 200) return body;
  throw new Error(`the kubelet responded with ${response.statusCode}: ${body.slice(0, 200)}`);
}
