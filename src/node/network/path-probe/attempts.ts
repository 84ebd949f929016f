import { connect } from 'node:net';
import { setTimeout } from 'node:timers/promises';
import { slowdown } from '../../../lib/async/patience.ts';
import { isError } from '../../../lib/errors/is-error.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';

export interface Endpoint {
  readonly host: string;
  readonly port: number;
}

const ATTEMPTS = 3;
const RETRY_MS = 300;

export const probeTimeoutMs = (): number => Math.round(1000 * slowdown());

/** Resolves once the other side's kernel has accepted a connection. */
export const handshake = (target: Endpoint): Promise<unknown> =>
  new Promise((resolve, reject) => {
    const socket = connect({ ...target, timeout: probeTimeoutMs() });
    socket.on('connect', () => resolve(socket.destroy()));
    socket.on('error', reject).on('timeout', () => socket.destroy(new Error('timed out')));
  });

/** "" if one of three attempts succeeds or there is no target, and otherwise the last error. */
export async function errorOf<Target>(probe: (target: Target) => Promise<unknown>, target?: Target): Promise<string> {
  for (let attempt = 1; ; attempt++) {
    try {
      if (target) await probe(target);
      return '';
    } catch (error) {
      if (attempt === ATTEMPTS) return isError(error) && 'code' in error ? String(error.code) : messageOf(error);
      await setTimeout(RETRY_MS);
    }
  }
}
