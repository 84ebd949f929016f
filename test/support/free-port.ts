import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer } from 'node:net';

// Below the NodePort and ephemeral ranges, so no connection and no listen(0) takes the port before the test binds it.
const [FIRST, LAST] = [20_000, 29_999];

/**
 * A TCP and UDP port that stays free until the caller binds it, and between its restarts.
 * An abstract socket reserves it against other test processes until this one exits.
 */
export async function freePort(): Promise<number> {
  for (let port = FIRST; port <= LAST; port++) {
    if ((await reserve(port)) && (await isUnused(port))) return port;
  }
  throw new Error(`no free port from ${FIRST} to ${LAST}`);
}

const emits = (event: Promise<unknown>): Promise<boolean> =>
  event.then(
    () => true,
    () => false,
  );

const reserve = (port: number): Promise<boolean> =>
  emits(once(createServer().listen(`\0skiff-test-port-${port}`).unref(), 'listening'));

async function isUnused(port: number): Promise<boolean> {
  const tcp = createServer().listen(port, '127.0.0.1');
  if (!(await emits(once(tcp, 'listening')))) return false;
  await once(tcp.close(), 'close');
  const udp = createSocket('udp4').bind(port, '127.0.0.1');
  const bound = await emits(once(udp, 'listening'));
  await once(udp.close(), 'close');
  return bound;
}
