import { createPrivateKey, X509Certificate } from 'node:crypto';
import type { ClientConfig } from './config.ts';

/** Tokens and certificates are rotated in place, so their files are read again after this long. */
export const REREAD_MS = 60_000;

type Pems = Pick<ClientConfig, 'ca' | 'cert' | 'key'>;
const NAMES = ['ca', 'cert', 'key'] as const;

/**
 * The result of `read`, with properties that follow its files. Spreading it takes a snapshot, so extend it with
 * `Object.assign`. While a file is missing or half written, the last good set stays.
 */
export function followPemFiles(read: () => Pems): Pems {
  let pems = read();
  let readAt = performance.now();
  const current = (): Pems => {
    if (performance.now() - readAt > REREAD_MS) {
      readAt = performance.now();
      pems = reread(read, pems);
    }
    return pems;
  };
  const live = {};
  for (const name of NAMES.filter((name) => pems[name] !== undefined)) {
    const set = (value: unknown) => Object.defineProperty(live, name, { value, writable: true });
    Object.defineProperty(live, name, { enumerable: true, configurable: true, get: () => current()[name], set });
  }
  return live;
}

function reread(read: () => Pems, before: Pems): Pems {
  try {
    const next = read();
    if (NAMES.every((name) => next[name] === before[name])) return before;
    const { ca = '', cert = '', key = '' } = next;
    // It throws for an empty file, which would otherwise mean the system's CAs.
    if (before.ca) new X509Certificate(ca);
    return !before.cert || new X509Certificate(cert).checkPrivateKey(createPrivateKey(key)) ? next : before;
  } catch {
    return before;
  }
}
