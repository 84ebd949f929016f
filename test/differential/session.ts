/** Sends requests to one server, and hides the values that the server picks at random or from its clock. */

import { Agent, request as httpsRequest } from 'node:https';
import { setTimeout as sleep } from 'node:timers/promises';
import { TOKEN } from '../../bench/server.ts';
import { isJsonObject } from '../../src/kube/schema/json/json.ts';
import { valueAt } from './json-paths.ts';

export interface Request {
  readonly method: string;
  /** With the query. */
  readonly path: string;
  /** Default: application/json. */
  readonly contentType?: string;
  readonly body?: unknown;
  /** Repeat the request until the object has this condition, which a controller in the API server sets. */
  readonly untilCondition?: string;
}

export interface Response {
  readonly code: number;
  readonly body: unknown;
  readonly warnings: readonly string[];
}

/** In requests and responses, these stand for the stored object's values on either server. */
export const CURRENT_VERSION = '999999999';
export const CURRENT_UID = '00000000-0000-4000-8000-00000000000a';
const NEW_VERSION = 'new';
const ALLOCATED_IP = '10.96.255.1';
export const NOW = '2025-01-01T00:00:00Z';
/** Allocated node ports are numbered from here. */
const FIRST_PORT_ALIAS = 40_001;

/** After six status writes to a FlowSchema within a minute, kube-apiserver pauses for up to 74 s, possibly twice. */
const CONDITION_TIMEOUT_MS = 150_000;

const RANDOM_UID = /\b(?!00000000)[\da-f]{8}-[\da-f]{4}-[\da-f]{4}-[\da-f]{4}-[\da-f]{12}\b/g;
/** Requests ask only for times before 2025, and for addresses and ports outside the dynamic ranges. */
const RECENT_TIME = /\b20(?:2[5-9]|[3-9]\d)-\d\d-\d\dT\d\d:\d\d:\d\dZ/g;
const DYNAMIC_IP = /\b10\.96\.[1-9]\d*\.\d+/g;
const NODE_PORT = /(odePort":)(\d+)/g;
const FIRST_DYNAMIC_PORT = 30_086;

export const isStoredWrite = ({ method, path }: Request): boolean => method !== 'GET' && !path.includes('dryRun=All');

export class Connection {
  readonly #agent = new Agent({ keepAlive: true, rejectUnauthorized: false });
  readonly #port: number;

  constructor(port: number) {
    this.#port = port;
  }

  send({ method, path, contentType = 'application/json' }: Request, text: string) {
    const headers = {
      authorization: `Bearer ${TOKEN}`,
      'user-agent': 'differential',
      'content-type': contentType,
      'content-length': Buffer.byteLength(text),
    };
    const options = { host: '127.0.0.1', port: this.#port, agent: this.#agent, method, path, headers };
    return new Promise<{ code: number; text: string; warnings: readonly string[] }>((resolve, reject) => {
      const sent = httpsRequest(options, (answer) => {
        const chunks: Buffer[] = [];
        answer.on('data', (chunk: Buffer) => chunks.push(chunk));
        answer.on('error', reject);
        answer.on('end', () => {
          const warnings = answer.headersDistinct.warning ?? [];
          resolve({ code: answer.statusCode ?? 0, text: Buffer.concat(chunks).toString(), warnings });
        });
      });
      sent.on('error', (error) => {
        // A server that drops the connection, as after a panic, differs from one that answers.
        if (error.message === 'socket hang up') resolve({ code: 599, text: '{"message":"no response"}', warnings: [] });
        else reject(error);
      });
      sent.end(text);
    });
  }

  close(): void {
    this.#agent.destroy();
  }
}

/** The requests about one object, from its creation to its deletion. */
export class Session {
  readonly #connection: Connection;
  #version = '1';
  #uid = CURRENT_UID;
  #ip = ALLOCATED_IP;
  #ports: readonly string[] = [];

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  async send(request: Request): Promise<Response> {
    const { untilCondition } = request;
    for (const deadline = Date.now() + CONDITION_TIMEOUT_MS; ; ) {
      const response = await this.#sendOnce(request);
      if (!untilCondition || Date.now() > deadline || hasCondition(response.body, untilCondition)) return response;
      await sleep(20);
    }
  }

  async #sendOnce(request: Request): Promise<Response> {
    const sent = { ...request, path: this.#reveal(request.path) };
    const { code, text, warnings } = await this.#connection.send(
      sent,
      this.#reveal(JSON.stringify(request.body) ?? ''),
    );
    if (!text.startsWith('{')) return { code, body: text, warnings };
    const ports = [...this.#ports];
    const body: unknown = JSON.parse(hide(text, ports));
    const metadata = valueAt(body, ['metadata']);
    if (isJsonObject(metadata) && typeof metadata.resourceVersion === 'string') {
      const version = metadata.resourceVersion;
      const isRead = request.method === 'GET';
      metadata.resourceVersion = isRead || version === this.#version ? CURRENT_VERSION : NEW_VERSION;
      if (metadata.name !== undefined && (isRead || isStoredWrite(request))) {
        this.#version = version;
        this.#uid = text.match(RANDOM_UID)?.[0] ?? this.#uid;
        this.#ip = text.match(DYNAMIC_IP)?.[0] ?? this.#ip;
        this.#ports = ports;
      }
    }
    return { code, body, warnings: warnings.map((warning) => hide(warning, ports)) };
  }

  #reveal(text: string): string {
    return text
      .replaceAll(CURRENT_UID, this.#uid)
      .replace(new RegExp(`(?<=["=])${CURRENT_VERSION}\\b`, 'g'), this.#version)
      .replaceAll(ALLOCATED_IP, this.#ip)
      .replace(NODE_PORT, (_, key, port) => `${key}${this.#ports[Number(port) - FIRST_PORT_ALIAS] ?? port}`);
  }
}

/** Appends node ports that it sees for the first time to `ports`. */
function hide(text: string, ports: string[]): string {
  return text
    .replace(RANDOM_UID, CURRENT_UID)
    .replace(RECENT_TIME, NOW)
    .replace(DYNAMIC_IP, ALLOCATED_IP)
    .replace(/\bgenerated-[a-z\d]{5}\b/g, 'generated-xxxxx')
    .replace(/"token":"ey[^"]*"/, '"token":"jwt"')
    .replace(NODE_PORT, (whole, key, port) => {
      if (Number(port) < FIRST_DYNAMIC_PORT || Number(port) > 32_767) return whole;
      if (!ports.includes(port)) ports.push(port);
      return `${key}${FIRST_PORT_ALIAS + ports.indexOf(port)}`;
    });
}

function hasCondition(object: unknown, type: string): boolean {
  const conditions = valueAt(object, ['status', 'conditions']);
  return (
    Array.isArray(conditions) &&
    conditions.some(
      (item) => valueAt(item, ['type']) === type && (type !== 'Established' || valueAt(item, ['status']) === 'True'),
    )
  );
}
