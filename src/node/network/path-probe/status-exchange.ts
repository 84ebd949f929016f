// What the test pod of `skiff status` and another node's agent exchange over TCP. A handshake alone ends in the other node's
// input hook, and has only small packets. So the agent sends full-size segments, and opens a connection to the pod.

import { connect, type Socket } from 'node:net';
import { PATH_PROBE_PORTS } from '../../dataplane/names.ts';
import type { Endpoint } from './attempts.ts';

export const LARGE_PACKETS_LOST = 'large packets are lost';
export const INBOUND_BLOCKED = 'inbound connections are blocked';

/** More than a jumbo frame. It follows one byte, and is followed by the verdict on the agent's connection. */
const FILL_BYTES = 10_000;
const [CONNECTED, NOT_CONNECTED] = ['y', 'n'];
const CALL_BACK_MS = 1500;

/** The agent's side. */
export function answerTestPod(socket: Socket, port: number = PATH_PROBE_PORTS.tcp): void {
  const { localAddress, remoteAddress: host } = socket;
  socket.on('error', () => {}).setNoDelay();
  // A segment of its own, which also passes where the others do not.
  socket.write('.');
  socket.write(Buffer.alloc(FILL_BYTES));
  const back = connect({ host, port, localAddress, timeout: CALL_BACK_MS });
  const end = (verdict: string) => {
    back.destroy();
    socket.end(verdict).resume();
    socket.setTimeout(CALL_BACK_MS, () => socket.destroy());
  };
  back.on('connect', () => end(CONNECTED));
  back.on('timeout', () => end(NOT_CONNECTED)).on('error', () => end(NOT_CONNECTED));
}

/** The pod's side. An agent that is suspended, slow or of an earlier release says nothing, and then the handshake counts. */
export function askAgent(target: Endpoint, timeout: number): Promise<void> {
  const socket = connect({ ...target, timeout });
  let received = 0;
  return new Promise<void>((resolve, reject) => {
    socket.on('data', (chunk: Buffer) => {
      received += chunk.length;
      if (received <= FILL_BYTES + 1) socket.setTimeout(timeout + CALL_BACK_MS);
      else if (chunk.toString('latin1').endsWith(NOT_CONNECTED)) reject(new Error(INBOUND_BLOCKED));
      else resolve();
    });
    socket.on('timeout', () => {
      if (socket.connecting) reject(new Error('timed out'));
      else if (received > 0 && received <= FILL_BYTES) reject(new Error(LARGE_PACKETS_LOST));
      else resolve();
    });
    socket.on('end', resolve).on('error', reject);
  }).finally(() => socket.destroy());
}
