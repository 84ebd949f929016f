import { createSocket } from 'node:dgram';
import { connect, isIPv6 } from 'node:net';
import { addAbortSignal } from 'node:stream';
import type { Upstream } from '../../lib/net/resolv-conf.ts';

/**
 * Sends a query and passes responses to `accept` until it accepts one. Rejects on abort or if the server is
 * unreachable. Each UDP exchange has its own socket: the random source port and query ID defeat spoofed responses (RFC
 * 5452).
 */
export type Exchange = <T>(
  upstream: Upstream,
  message: Buffer,
  accept: (answer: Buffer) => T | undefined,
  signal: AbortSignal,
) => Promise<T>;

export const exchangeUdp: Exchange = (upstream, message, accept, signal) =>
  new Promise((resolve, reject) => {
    const socket = createSocket(isIPv6(upstream.address) ? 'udp6' : 'udp4');
    const finish = (settle: () => void) => {
      signal.removeEventListener('abort', abort);
      socket.removeAllListeners();
      socket.on('error', () => {}); // ignore errors that arrive after close
      socket.close();
      settle();
    };
    const abort = () => finish(() => reject(new Error('no answer in time')));
    socket.on('error', (error) => finish(() => reject(error)));
    socket.on('message', (answer) => {
      const taken = accept(answer);
      if (taken !== undefined) finish(() => resolve(taken));
    });
    // A connected socket accepts only this peer, and fails at once if its port is closed. Not connect's callback, which
    // is also called on failure (no route), when send would throw.
    socket.once('connect', () => socket.send(message));
    socket.connect(upstream.port, upstream.address);
    if (signal.aborted) abort();
    else signal.addEventListener('abort', abort, { once: true });
  });

export const exchangeTcp: Exchange = (upstream, message, accept, signal) =>
  new Promise((resolve, reject) => {
    // Not connect's `signal`, whose listener stays. Node never frees a signal of `AbortSignal.any` that has a listener.
    const socket = addAbortSignal(signal, connect({ host: upstream.address, port: upstream.port }));
    const frame = Buffer.alloc(2);
    frame.writeUInt16BE(message.length);
    let received = Buffer.alloc(0);
    socket.on('error', reject);
    socket.on('close', () => reject(new Error('the connection ended without an answer')));
    socket.on('data', (chunk: Buffer) => {
      received = Buffer.concat([received, chunk]);
      const length = received.length < 2 ? Number.POSITIVE_INFINITY : received.readUInt16BE(0);
      if (received.length < 2 + length) return;
      const taken = accept(received.subarray(2, 2 + length));
      if (taken !== undefined) resolve(taken);
      socket.destroy();
    });
    socket.write(Buffer.concat([frame, message]));
  });
