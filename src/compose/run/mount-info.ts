// Finds the VOLUME directories of a container whose node's disk cannot be read.
import { WebSocket } from 'ws';
import { type Pod, pods } from '../../api/core/v1.gen.ts';
import type { ClientConfig } from '../../client/http/config.ts';
import { resourcePath } from '../../client/http/paths.ts';
import { isJsonObject } from '../../schema/json/json.ts';
import { jsonParse } from '../../utils/json-parse.ts';

const TIMEOUT_MS = 15_000;
const MAX_BYTES = 1 << 20;
const STDOUT_CHANNEL = 1;
const STATUS_CHANNEL = 3;

/** containerd mounts a directory below the container's own at each VOLUME path that has no other mount. */
export const hasImageVolume = (mountInfo: string): boolean => /\/[0-9a-f]{64}\/volumes\//.test(mountInfo);

/** Runs `cat` in the container. Undefined if that fails, as in an image without it. */
export async function readMountInfo(config: ClientConfig, pod: Pod, container: string): Promise<string | undefined> {
  const { server, ca, cert, key, serverName, insecureSkipTlsVerify } = config;
  const { namespace = '', name } = pod.metadata;
  const token = typeof config.token === 'function' ? await config.token() : config.token;
  const query = new URLSearchParams({ container, stdout: 'true', command: 'cat' });
  query.append('command', '/proc/self/mountinfo');
  const tls = { ca, cert, key, servername: serverName, rejectUnauthorized: !insecureSkipTlsVerify };
  const socket = new WebSocket(
    `${server.replace(/\/$/, '')}${resourcePath(pods, namespace, name, 'exec')}?${query}`,
    ['v5.channel.k8s.io', 'v4.channel.k8s.io'],
    { ...tls, headers: token ? { authorization: `Bearer ${token}` } : {}, maxPayload: MAX_BYTES },
  );
  const timer = setTimeout(() => socket.terminate(), TIMEOUT_MS);
  const output = new Map<number | undefined, string>();
  let bytes = 0;
  socket.on('message', (data: Buffer) => {
    bytes += data.length;
    if (bytes > MAX_BYTES) socket.terminate();
    else output.set(data[0], (output.get(data[0]) ?? '') + data.toString('latin1', 1));
  });
  // 'close' follows an error.
  await new Promise((resolve) => socket.on('error', () => {}).once('close', resolve));
  clearTimeout(timer);
  return bytes <= MAX_BYTES && isSuccess(output.get(STATUS_CHANNEL) ?? '') ? output.get(STDOUT_CHANNEL) : undefined;
}

function isSuccess(json: string): boolean {
  try {
    const status: unknown = jsonParse(json);
    return isJsonObject(status) && status.status === 'Success';
  } catch {
    return false;
  }
}
