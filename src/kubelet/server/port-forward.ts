import type { Bridge } from './bridge.ts';

/**
 * A client that speaks channels: two for each port, the first for its data, the second for an error. Each begins with
 * the port's number in two bytes, the lower first.
 */
export async function bridgePortForward(bridge: Bridge, ports: readonly number[]): Promise<void> {
  const { session, channels, streams } = bridge;
  // A port that could not be reached ends its data before it says so.
  let open = 2 * ports.length;
  const end = () => {
    if (--open > 0) return;
    if (session.destroyed) bridge.hangUp();
    else bridge.end();
  };
  for (const [i, port] of ports.entries()) {
    const number = Buffer.alloc(2);
    number.writeUInt16LE(port);
    channels.send(2 * i, number);
    channels.send(2 * i + 1, number);
    const headers = { port: String(port), requestID: String(i) };
    const failure = session.open(
      { ...headers, streamType: 'error' },
      { data: (chunk) => channels.send(2 * i + 1, chunk), end },
    );
    failure.end(); // nothing is ever said on it from here
    const data = session.open(
      { ...headers, streamType: 'data' },
      { data: (chunk) => channels.send(2 * i, chunk), end },
    );
    streams.set(2 * i, data);
  }
  await bridge.closed();
}
