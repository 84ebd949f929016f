import { request } from 'node:https';
import type { KubeletAddress } from '../../component-base/node-connector.ts';
import { TunnelAgent } from '../../component-base/node-tunnel.ts';

const TIMEOUT_MS = 5_000;
/** A node with 500 pods sends about half a megabyte. */
const MAX_BYTES = 32 * 1024 * 1024;

const agent = new TunnelAgent({ keepAlive: true, timeout: 30_000 });

/** Returns the body of a GET to a kubelet. */
export function scrapeKubelet({ tls, ...destination }: KubeletAddress, path: string): Promise<string> {
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  return new Promise((resolve, reject) => {
    const sent = request({ ...destination, ...tls, path, agent, signal }, (response) => {
      const chunks: Buffer[] = [];
      let size = 0;
      response.on('data', (chunk: Buffer) => {
        size += chunk.length;
        if (size > MAX_BYTES) response.destroy(new Error(`the kubelet's response exceeds ${MAX_BYTES} bytes`));
        else chunks.push(chunk);
      });
      response.on('error', reject);
      response.on('end', () => {
        const body = Buffer.concat(chunks).toString();
        if (response.statusCode === 200) resolve(body);
        else reject(new Error(`the kubelet responded with ${response.statusCode}: ${body.slice(0, 200)}`));
      });
    });
    sent.on('error', reject).end();
  });
}
