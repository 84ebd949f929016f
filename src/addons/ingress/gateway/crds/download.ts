import * as http from 'node:http';
import * as https from 'node:https';
import { readBody } from '../../../../lib/async/read-body.ts';
import { proxyAgent } from '../../../../lib/net/proxy/agent.ts';
import { proxyVariables } from '../../../../lib/net/proxy/current.ts';
import { proxyFor } from '../../../../lib/net/proxy/variables.ts';

const MAX_BYTES = 2 * 1024 * 1024;
const TIMEOUT_MS = 60_000;

/** Follows no redirects. `proxyEnv` holds HTTPS_PROXY and the like. */
export async function download(url: string, proxyEnv: NodeJS.ProcessEnv): Promise<string> {
  const protocol = url.startsWith('https:') ? https : http;
  const agent = proxyAgent(new URL(url).protocol, {}, (to) => proxyFor(to, proxyVariables(proxyEnv)));
  const options = { agent, signal: AbortSignal.timeout(TIMEOUT_MS) };
  const response = await new Promise<http.IncomingMessage>((resolve, reject) => {
    protocol.get(url, options, resolve).on('error', reject);
  });
  try {
    if (response.statusCode !== 200) throw new Error(`status ${response.statusCode}`);
    return String(await readBody(response, MAX_BYTES, () => new Error(`more than ${MAX_BYTES / 1024 / 1024} MiB`)));
  } finally {
    response.destroy();
  }
}
