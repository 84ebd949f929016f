import type { IncomingHttpHeaders } from 'node:http';
import { type Agent, get } from 'node:https';
import { transportProblem } from '../../../../kube/component-base/webhook/transport-problem.ts';
import { readBody } from '../../../../lib/async/read-body.ts';
import { messageOf } from '../../../../lib/errors/message-of.ts';
import { proxyAgent } from '../../../../lib/net/proxy/agent.ts';

export interface Fetched {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

/** Maximum response size. Discovery documents and key sets have a few kilobytes. */
const MAX_BYTES = 1024 * 1024;
const TIMEOUT_MS = 30_000;
const MAX_REDIRECTS = 10;

/** HTTPS client for one CA bundle. */
export class HttpsClient {
  readonly #agent: Agent;

  /** `ca` is PEM. Default: the system roots. */
  constructor(ca: string | undefined) {
    this.#agent = proxyAgent('https:', {
      keepAlive: false,
      allowPartialTrustChain: true,
      ...(ca !== undefined && { ca }),
    });
  }

  /** Rejects with Go's HTTP client messages. Follows only HTTPS redirects, and without the token. */
  async get(url: string, token?: string): Promise<Fetched> {
    let to = url;
    for (let i = 0; i <= MAX_REDIRECTS; i++) {
      const answer = await this.#once(to, i === 0 ? token : undefined);
      const { location } = answer.headers;
      if (answer.status < 300 || answer.status >= 400 || location === undefined) return answer;
      to = new URL(location, to).href;
    }
    throw new Error(`Get ${JSON.stringify(url)}: stopped after ${MAX_REDIRECTS} redirects`);
  }

  #once(url: string, token: string | undefined): Promise<Fetched> {
    return new Promise((resolve, reject) => {
      const failed = (why: string) => reject(new Error(`Get ${JSON.stringify(url)}: ${why}`));
      if (!url.startsWith('https://') || !URL.canParse(url)) {
        failed('unsupported protocol scheme');
        return;
      }
      const { hostname, port } = new URL(url);
      const headers = { 'user-agent': 'kube-apiserver', ...(token && { authorization: `Bearer ${token}` }) };
      const sent = get(url, { agent: this.#agent, headers, signal: AbortSignal.timeout(TIMEOUT_MS) }, (answer) => {
        readBody(answer, MAX_BYTES).then(
          (body) => resolve({ status: answer.statusCode ?? 0, headers: answer.headers, body: String(body) }),
          (error: unknown) => failed(messageOf(error)),
        );
      });
      sent.on('error', (error) => {
        const late = error.name === 'TimeoutError' || error.name === 'AbortError';
        failed(
          late ? 'context deadline exceeded' : transportProblem(error, { host: hostname, port, servername: hostname }),
        );
      });
    });
  }
}
