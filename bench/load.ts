import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { type ClientHttp2Session, connect } from 'node:http2';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { TOKEN } from './server.ts';

/**
 * Sends a request `count` times with h2load and returns requests per second. Any non-2xx response fails the run.
 * `inFlight` requests run concurrently, over up to four connections.
 */
export async function load(url: string, count: number, inFlight: number, body?: object): Promise<number> {
  return count / (await secondsOf(url, count, inFlight, Math.min(4, inFlight), body));
}

async function secondsOf(
  url: string,
  count: number,
  inFlight: number,
  connections: number,
  body: object | undefined,
): Promise<number> {
  const directory = mkdtempSync(join(tmpdir(), 'skiff-bench-'));
  const args = ['-n', String(count), '-c', String(connections), '-m', String(inFlight / connections)];
  args.push('-H', `authorization: Bearer ${TOKEN}`, '-w', '24', '-W', '24');
  try {
    if (body) {
      const file = join(directory, 'body.json');
      writeFileSync(file, JSON.stringify(body));
      args.push('-d', file, '-H', 'content-type: application/json');
    }
    const output = await run('h2load', [...args, url]);
    const rate = Number(/finished in [^,]+, ([\d.]+) req\/s/.exec(output)?.[1]);
    const good = Number(/status codes: (\d+) 2xx/.exec(output)?.[1]);
    if (good !== count || !Number.isFinite(rate))
      throw new Error(`h2load ${url}: ${good} of ${count} were 2xx\n${output}`);
    return count / rate;
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

function run(command: string, args: readonly string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    execFile(command, args, { maxBuffer: 2 ** 24 }, (error, stdout) => {
      if (!error) resolve(stdout);
      else if (error.code === 'ENOENT') reject(new Error(`${command} is missing; it is in Debian's nghttp2-client`));
      else reject(error);
    });
  });
}

export interface Answer {
  readonly status: number;
  readonly body: Buffer;
}

/** A minimal HTTP/2 client with one connection. */
export class Client {
  readonly #session: ClientHttp2Session;

  constructor(url: string) {
    const settings = { initialWindowSize: 2 ** 24 };
    this.#session = connect(url, { rejectUnauthorized: false, settings });
    this.#session.on('connect', () => this.#session.setLocalWindowSize(2 ** 26));
    // Requests in flight report a lost connection themselves.
    this.#session.on('error', () => {});
  }

  request(
    method: string,
    path: string,
    body?: object,
    headers: Readonly<Record<string, string>> = {},
  ): Promise<Answer> {
    return new Promise((resolve, reject) => {
      const chunks: Buffer[] = [];
      const stream = this.#open(method, path, body, headers);
      let status = 0;
      stream.on('response', (headers) => {
        status = headers[':status'] ?? 0;
      });
      stream.on('data', (chunk: Buffer) => chunks.push(chunk));
      stream.on('end', () => resolve({ status, body: Buffer.concat(chunks) }));
      stream.on('error', reject);
    });
  }

  async create(path: string, object: object): Promise<void> {
    const { status, body } = await this.request('POST', path, object);
    if (status !== 201) throw new Error(`POST ${path}: ${status} ${body.toString().slice(0, 500)}`);
  }

  /** Reads a streaming response; resolves when its headers arrive. */
  follow(path: string, data: (chunk: Buffer) => void, onEnd?: () => void): Promise<void> {
    return new Promise((resolve, reject) => {
      const stream = this.#open('GET', path);
      stream.on('response', (headers) => {
        if (headers[':status'] === 200) resolve();
        else reject(new Error(`GET ${path}: ${headers[':status']}`));
      });
      stream.on('data', data);
      stream.on('end', () => {
        if (!onEnd) throw new Error(`GET ${path}: the server ended the watch`);
        onEnd();
      });
      stream.on('error', reject);
    });
  }

  close(): void {
    this.#session.destroy();
  }

  #open(method: string, path: string, body?: object, more: Readonly<Record<string, string>> = {}) {
    const headers = { ':method': method, ':path': path, authorization: `Bearer ${TOKEN}`, ...more };
    const stream = this.#session.request(body ? { 'content-type': 'application/json', ...headers } : headers);
    stream.end(body && JSON.stringify(body));
    return stream;
  }
}

/** Creates objects with bounded concurrency. */
export async function createAll(
  client: Client,
  path: string,
  count: number,
  inFlight: number,
  make: (i: number) => object,
) {
  let next = 0;
  const worker = async () => {
    while (next < count) await client.create(path, make(next++));
  };
  await Promise.all(Array.from({ length: inFlight }, worker));
}

/** Waits for the default service account too, which pods need. */
export async function createNamespace(client: Client, name: string): Promise<void> {
  await client.create('/api/v1/namespaces', { apiVersion: 'v1', kind: 'Namespace', metadata: { name } });
  const account = `/api/v1/namespaces/${name}/serviceaccounts/default`;
  for (let i = 0; (await client.request('GET', account)).status !== 200; i++) {
    if (i === 3000) throw new Error('the default service account was not created');
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}
