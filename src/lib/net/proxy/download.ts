import { hash } from 'node:crypto';
import { existsSync, lstatSync, readdirSync, rmdirSync, unlinkSync } from 'node:fs';
import * as http from 'node:http';
import * as https from 'node:https';
import { basename, dirname, join } from 'node:path';
import { readBody } from '../../async/read-body.ts';
import { messageOf } from '../../errors/message-of.ts';
import { replaceFile } from '../../fs/replace-file.ts';
import { proxyAgent } from './agent.ts';
import { proxyVariables } from './current.ts';
import { proxyFor } from './variables.ts';

/** Projects on one machine may use different releases of Skiff. */
const KEPT_VERSIONS = 3;
const MAX_PROGRAM_BYTES = 256 << 20;
const MAX_CHECKSUM_BYTES = 1024;
const MAX_REDIRECTS = 5;
const IDLE_TIMEOUT_MS = 30_000;
const TOTAL_TIMEOUT_MS = 3_600_000;

/** "URL: cause" without credentials. `url` may be malformed. */
export const downloadFailure = (url: string, error: unknown): string =>
  `${url.replace(/^(\w+:\/\/)?.*@/s, '$1')}: ${messageOf(error)}`;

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

/** `file` is CACHE/VERSION-OS-ARCH/NAME, and appears complete or not at all. The oldest downloads beside it are removed. */
export function saveProgram(file: string, program: Buffer): void {
  try {
    replaceFile(file, program, { mode: 0o755 });
  } catch (error) {
    // Windows cannot replace the file while a concurrent command, which was faster, runs it.
    if (!existsSync(file)) throw error;
  }
  removeOldVersions(file);
}

function removeOldVersions(newest: string): void {
  const cache = dirname(dirname(newest));
  try {
    const others = readdirSync(cache, { withFileTypes: true })
      .filter((entry) => entry.isDirectory() && /^v\d+\.\d+\.\d+-\w+-\w+$/.test(entry.name))
      .map(({ name }) => join(cache, name, basename(newest)))
      .filter((file) => file !== newest && existsSync(file))
      .sort((a, b) => lstatSync(b).mtimeMs - lstatSync(a).mtimeMs);
    for (const file of others.slice(KEPT_VERSIONS - 1)) {
      unlinkSync(file);
      if (readdirSync(dirname(file)).length === 0) rmdirSync(dirname(file));
    }
  } catch {
    // Windows cannot remove a running program. The next download tries again.
  }
}

async function get(url: URL, env: NodeJS.ProcessEnv, signal: AbortSignal, maxBytes: number): Promise<Buffer> {
  let last = url;
  const check = (next: URL) => {
    last = next;
    // Whoever could change the program could change its checksum too.
    if (next.protocol !== 'https:' && !['127.0.0.1', '[::1]', 'localhost'].includes(next.hostname))
      throw new Error(`${next.protocol}//${next.host} is not HTTPS`);
  };
  const response = await getFollowing(url, { env, signal, check });
  try {
    if (response.statusCode !== 200)
      throw new Error(`${last.host} answered ${response.statusCode} for ${last.pathname}`);
    return await readBody(response, maxBytes, () => new Error(`${last.pathname} is larger than ${maxBytes} bytes`));
  } finally {
    response.destroy();
  }
}

interface GetOptions {
  readonly signal: AbortSignal;
  /** Its proxy variables override the stored ones. Default: `process.env`. */
  readonly env?: NodeJS.ProcessEnv;
  /** A redirect to another origin drops the credentials among them. Names are in lower case. */
  readonly headers?: Readonly<Record<string, string>>;
  /** Throws for a URL that must not be asked. */
  readonly check?: (url: URL) => void;
}

/** Follows redirects. */
export async function getFollowing(url: URL, options: GetOptions, redirects = 0): Promise<http.IncomingMessage> {
  options.check?.(url);
  const response = await request(url, options);
  const { statusCode = 0, headers } = response;
  if (statusCode < 300 || statusCode >= 400 || !headers.location) return response;
  response.destroy();
  if (redirects === MAX_REDIRECTS) throw new Error(`more than ${MAX_REDIRECTS} redirects`);
  const next = new URL(headers.location, url);
  const { authorization: _, cookie: __, ...others } = options.headers ?? {};
  return getFollowing(next, next.origin === url.origin ? options : { ...options, headers: others }, redirects + 1);
}

function request(url: URL, { env, signal, headers }: GetOptions): Promise<http.IncomingMessage> {
  const protocol = url.protocol === 'https:' ? https : http;
  const agent = proxyAgent(url.protocol, {}, () => proxyFor(url, proxyVariables(env)));
  return new Promise((resolve, reject) => {
    const sent = protocol.get(url, { agent, signal, headers, timeout: IDLE_TIMEOUT_MS }, resolve).on('error', reject);
    sent.on('timeout', () => sent.destroy(new Error(`${url.host} sent nothing for ${IDLE_TIMEOUT_MS / 1000} s`)));
  });
}
