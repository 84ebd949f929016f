// A client of pods/exec over a WebSocket.
import type { Readable } from 'node:stream';
import { jsonParse } from '../../../lib/json-parse.ts';
import { CHANNELS, EXTENDED_EXEC, type ExecControl } from '../../api/contracts/extended-exec.ts';
import { type Pod, pods } from '../../api/core/v1.gen.ts';
import { isJsonObject } from '../../schema/json/json.ts';
import type { ClientConfig } from './config.ts';
import { serverAgent } from './http1.ts';
import { identityHeaders } from './identity.ts';
import { resourcePath } from './paths.ts';

const MAX_MESSAGE_BYTES = 1 << 20;
const INPUT_CHUNK_BYTES = 64 << 10;
const MAX_STATUS_LENGTH = 64 << 10;
const HANDSHAKE_TIMEOUT_MS = 30_000;

/** Resolves when it can take more. */
export type Sink = (bytes: Buffer) => void | Promise<void>;

export interface ExecOptions {
  readonly command: readonly string[];
  readonly stdin?: Readable | undefined;
  readonly stdout?: Sink | undefined;
  readonly stderr?: Sink | undefined;
  readonly tty?: boolean;
  /** Gets the function that sends control messages, such as the terminal's size. */
  readonly onOpen?: (send: (control: ExecControl) => void) => void;
  /** Disconnects. The command keeps running. */
  readonly signal?: AbortSignal | undefined;
}

/** The node could not start the command, or perform the request. */
export class ExecError extends Error {
  override name = 'ExecError';
}

/** Resolves with the exit code, after all output has been written. */
export async function exec(
  config: ClientConfig,
  { pod, container }: { readonly pod: Pod; readonly container: { readonly name: string } },
  options: ExecOptions,
): Promise<number> {
  const { command, stdin, tty, signal } = options;
  const headers = await identityHeaders(config);
  const streams = Object.entries({ stdin, stdout: true, stderr: !tty, tty }).filter(([, isWanted]) => isWanted);
  const query = new URLSearchParams({ container: container.name });
  for (const [name] of streams) query.set(name, 'true');
  for (const word of command) query.append('command', word);
  const { namespace = '', name } = pod.metadata;
  const { WebSocket } = await import('ws');
  signal?.throwIfAborted();
  const socket = new WebSocket(
    `${config.server.replace(/\/$/, '')}${resourcePath(pods, namespace, name, 'exec')}?${query}`,
    // Kubernetes before 1.30 has only v4, which cannot close the standard input.
    ['v5.channel.k8s.io', 'v4.channel.k8s.io'],
    {
      agent: serverAgent(config),
      headers,
      maxPayload: MAX_MESSAGE_BYTES,
      handshakeTimeout: HANDSHAKE_TIMEOUT_MS,
    },
  );
  let [status, written, unwritten] = ['', Promise.resolve(), 0];
  let failure: unknown;
  const fail = (error: unknown) => {
    failure ??= error;
    socket.terminate();
  };
  const abort = () => fail(signal?.reason);
  signal?.addEventListener('abort', abort);
  const send = (channel: number, bytes: Uint8Array, done?: () => void) =>
    socket.send(Buffer.concat([Buffer.of(channel), bytes]), () => done?.());
  const sendInput = (bytes: Buffer) => {
    stdin?.pause();
    for (let at = 0; at < bytes.length; at += INPUT_CHUNK_BYTES) {
      const isLast = at + INPUT_CHUNK_BYTES >= bytes.length;
      const resume = () => isLast && socket.readyState === socket.OPEN && stdin?.resume();
      send(CHANNELS.stdin, bytes.subarray(at, at + INPUT_CHUNK_BYTES), resume);
    }
  };
  const endInput = () => send(CHANNELS.close, Buffer.of(CHANNELS.stdin));
  socket.on('error', fail).on('unexpected-response', (_, response) => {
    let body = '';
    response.on('data', (chunk) => {
      body = (body + chunk).slice(0, MAX_STATUS_LENGTH);
    });
    response.on('close', () => fail(new Error(statusIn(body).message || `HTTP ${response.statusCode}`)));
  });
  socket.on('open', () => {
    options.onOpen?.((control) => send(CHANNELS.control, Buffer.from(JSON.stringify(control))));
    if (stdin?.readableEnded) endInput();
    else stdin?.on('data', sendInput).once('end', endInput).once('error', fail);
  });
  socket.on('message', (message: Buffer) => {
    const [channel, bytes] = [message[0], message.subarray(1)];
    if (channel === CHANNELS.status) status = (status + bytes.toString()).slice(0, MAX_STATUS_LENGTH);
    const sink =
      channel === CHANNELS.stdout ? options.stdout : channel === CHANNELS.stderr ? options.stderr : undefined;
    if (!sink || bytes.length === 0) return;
    unwritten += bytes.length;
    if (unwritten > MAX_MESSAGE_BYTES) socket.pause();
    written = written
      .then(() => (failure ? undefined : sink(bytes)))
      .catch(fail)
      .then(() => {
        unwritten -= bytes.length;
        if (unwritten === 0) socket.resume();
      });
  });
  await new Promise((resolve) => socket.once('close', resolve));
  stdin?.off('data', sendInput).off('end', endInput).pause();
  await written;
  signal?.removeEventListener('abort', abort);
  if (failure) throw failure;
  return exitCodeIn(status, pod);
}

function statusIn(text: string): { isSuccess?: boolean; message: string; code?: number } {
  try {
    const status: unknown = jsonParse(text);
    if (!isJsonObject(status)) return { message: text };
    const causes = isJsonObject(status.details) && Array.isArray(status.details.causes) ? status.details.causes : [];
    const cause = causes.filter(isJsonObject).find(({ reason }) => reason === 'ExitCode');
    const message = String(status.message ?? '');
    return { isSuccess: status.status === 'Success', message, code: cause && Number(cause.message) };
  } catch {
    return { message: text.trim() };
  }
}

function exitCodeIn(text: string, { spec }: Pod): number {
  if (text === '') throw new Error('the connection ended before the command did');
  const { isSuccess, message, code } = statusIn(text);
  if (isSuccess || code !== undefined) return code ?? 0;
  if (message.includes(`"${EXTENDED_EXEC}"`))
    throw new Error(`the node ${spec.nodeName} does not run this version of Skiff: upgrade it, or use "kubectl exec"`);
  throw new ExecError(message.replace(/^.*(?=OCI runtime exec failed)/s, '').replace(/: unknown$/, ''));
}

/** The standard output of a command that must succeed. */
export async function outputOfExec(
  config: ClientConfig,
  target: Parameters<typeof exec>[1],
  options: Pick<ExecOptions, 'command' | 'signal'> & { readonly maxBytes: number },
): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let size = 0;
  const stdout = (bytes: Buffer) => {
    size += bytes.length;
    if (size > options.maxBytes) throw new Error(`the output is larger than ${options.maxBytes} bytes`);
    chunks.push(bytes);
  };
  const code = await exec(config, target, { ...options, stdout });
  if (code !== 0) throw new Error(`${options.command[0]} exited with code ${code}`);
  return Buffer.concat(chunks);
}
