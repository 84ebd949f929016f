import { hash } from 'node:crypto';
import { existsSync } from 'node:fs';
import * as http from 'node:http';
import * as https from 'node:https';
import { readBody } from '../async/read-body.ts';
import { messageOf } from '../errors/message-of.ts';
import { replaceFile } from '../fs/replace-file.ts';
import { proxyAgent } from './proxy-agent.ts';

const MAX_PROGRAM_BYTES = 256 << 20;
const MAX_CHECKSUM_BYTES = 1024;
const MAX_REDIRECTS = 5;
const IDLE_TIMEOUT_MS = 30_000;
const TOTAL_TIMEOUT_MS = 3_600_000;

/** "URL: cause" without credentials. `url` may be malformed, and Node's errors may quote the proxy's URL. */
export const downloadFailure = (url: string, error: unknown): string =>
  `${url.replace(/^(\w+:\/\/)?.*@/s, '$1')}: ${messageOf(error).replace(/\/\/[^/\s]*@/g, '//')}`;

/** Downloads a file and compares it with the SHA-256 that is published at its URL followed by `suffix`. */
export async function downloadVerified(
  url: string,
  suffix: string,
  env: NodeJS.ProcessEnv,
  deadline = AbortSignal.timeout(TOTAL_TIMEOUT_MS),
): Promise<Buffer> {
  if (!/^https?:\/\//i.test(url) || !URL.canParse(url))
    throw new Error('it is not a valid https:// URL; percent-encode special characters in a user name or password');
  const read = (file: string, maxBytes: number) =>
    get(new URL(file), env, deadline, maxBytes).catch((error: unknown) => {
      throw deadline.aborted ? new Error(`it did not finish within ${TOTAL_TIMEOUT_MS / 60_000} minutes`) : error;
    });
  const checksumFile = await read(`${url}${suffix}`, MAX_CHECKSUM_BYTES);
  const expected = /^[\da-f]{64}\b/.exec(checksumFile.toString())?.[0];
  if (!expected) throw new Error(`the ${suffix} file beside it holds no checksum`);
  const content = await read(url, MAX_PROGRAM_BYTES);
  const actual = hash('sha256', content);
  if (actual !== expected) throw new Error(`its SHA-256 is ${actual}, but the published one is ${expected}`);
  return content;
}

/** `file` appears complete or not at all. */
export function saveProgram(file: string, program: Buffer): void {
  try {
    replaceFile(file, program, { mode: 0o755 });
  } catch (error) {
    // Windows cannot replace the file while a concurrent command, which was faster, runs it.
    if (!existsSync(file)) throw error;
  }
}

async function get(
  url: URL,
  env: NodeJS.ProcessEnv,
  signal: AbortSignal,
  maxBytes: number,
  redirects = 0,
): Promise<Buffer> {
  const response = await request(url, env, signal);
  try {
    const { statusCode = 0, headers } = response;
    if (statusCode >= 300 && statusCode < 400 && headers.location) {
      if (redirects === MAX_REDIRECTS) throw new Error(`more than ${MAX_REDIRECTS} redirects`);
      return await get(new URL(headers.location, url), env, signal, maxBytes, redirects + 1);
    }
    if (statusCode !== 200) throw new Error(`${url.host} answered ${statusCode} for ${url.pathname}`);
    return await readBody(response, maxBytes, () => new Error(`${url.pathname} is larger than ${maxBytes} bytes`));
  } finally {
    response.destroy();
  }
}

function request(url: URL, env: NodeJS.ProcessEnv, signal: AbortSignal): Promise<http.IncomingMessage> {
  const isTls = url.protocol === 'https:';
  // Whoever could change the program could change its checksum too.
  if (!isTls && !['127.0.0.1', '[::1]', 'localhost'].includes(url.hostname))
    throw new Error(`${url.protocol}//${url.host} is not HTTPS`);
  const protocol = isTls ? https : http;
  const agent = proxyAgent(url, isTls ? env : {}, { timeout: IDLE_TIMEOUT_MS });
  return new Promise((resolve, reject) => {
    const sent = protocol.get(url, { agent, signal, timeout: IDLE_TIMEOUT_MS }, resolve).on('error', reject);
    sent.on('timeout', () => sent.destroy(new Error(`${url.host} sent nothing for ${IDLE_TIMEOUT_MS / 1000} s`)));
  });
}
