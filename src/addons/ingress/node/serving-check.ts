import { request } from 'node:http';
import { patiently } from '../../../lib/async/patience.ts';
import type { CheckResult } from '../../../lib/check-result.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { localAddresses } from '../../../lib/net/local-addresses.ts';
import { proxyProtocolLines } from '../haproxy/forwarded.ts';
import { CHECK_HOST } from '../haproxy/frontends.ts';
import type { Socket } from '../model/sockets.ts';

const TIMEOUT_MS = 5000;
const MAX_PORTS = 10;

/** A connection to a TCP or TLS port could reach a user's backend. */
const takesRequest = (socket: Socket) =>
  socket.kind === 'HTTP' &&
  proxyProtocolLines(socket).length === 0 &&
  !socket.listeners.some(({ isPrivate }) => isPrivate) &&
  (socket.address === undefined || localAddresses().includes(socket.address));

const sendRequest = ({ address = '127.0.0.1', port }: Socket, signal: AbortSignal) =>
  new Promise<void>((resolve, reject) => {
    request({ host: address, port, headers: { host: CHECK_HOST }, agent: false, signal }, (response) => {
      response.on('error', () => {}).resume();
      if (response.statusCode === 400) resolve();
      else reject(new Error(`port ${port} gave the unexpected status ${response.statusCode}`));
    })
      .on('error', reject)
      .end();
  });

/** Sends a request to the HTTP ports among `sockets`, and asks HAProxy whether it listens on all of them. */
export async function checkServing(
  sockets: readonly Socket[],
  listeningPorts: () => Promise<ReadonlySet<number>>,
): Promise<CheckResult[]> {
  const name = 'ingress';
  const ports = [...new Set(sockets.map(({ port }) => port))];
  if (ports.length === 0) return [];
  const over = new AbortController();
  try {
    const requests = sockets
      .filter(takesRequest)
      .slice(0, MAX_PORTS)
      .map((socket) => sendRequest(socket, over.signal));
    const [listening] = await patiently(Promise.all([listeningPorts(), ...requests]), TIMEOUT_MS);
    const closed = ports.find((port) => !listening.has(port));
    if (closed) throw new Error(`it does not listen on port ${closed}`);
    const listed = ports.slice(0, MAX_PORTS).map((port) => `tcp ${port}`);
    return [
      { name, healthy: true, message: `serving ${listed.join(', ')}${ports.length > MAX_PORTS ? ' and more' : ''}` },
    ];
  } catch (error) {
    const remedy =
      'The agent replaces a dead or hung HAProxy within a minute. If this stays, see "skiff logs agent" and the rules of the firewall.';
    return [{ name, healthy: false, message: `HAProxy does not serve: ${messageOf(error)}`, remedy }];
  } finally {
    over.abort();
  }
}
