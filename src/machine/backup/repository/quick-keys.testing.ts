// restic spends half a second of each call on deriving its key. These repositories ask for almost no such work.
// The format: https://restic.readthedocs.io/en/stable/100_references.html#keys-encryption-and-mac

import { createCipheriv, createHash, randomBytes, scryptSync } from 'node:crypto';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, vi } from 'vitest';
import type { Repository } from '../../../node/volumes/exports.ts';
import { Target } from './target.ts';

const littleEndian = (bytes: Iterable<number>) => [...bytes].reduceRight((sum, byte) => (sum << 8n) + BigInt(byte), 0n);

/** AES-256-CTR with Poly1305-AES. */
function encrypt(key: Buffer, value: object): Buffer {
  const nonce = randomBytes(16);
  const text = createCipheriv('aes-256-ctr', key.subarray(0, 32), nonce).update(JSON.stringify(value));
  const r = littleEndian(key.subarray(48)) & 0x0ffffffc0ffffffc0ffffffc0fffffffn;
  let sum = 0n;
  for (let at = 0; at < text.length; at += 16)
    sum = ((sum + littleEndian([...text.subarray(at, at + 16), 1])) * r) % (2n ** 130n - 5n);
  sum += littleEndian(createCipheriv('aes-128-ecb', key.subarray(32, 48), null).update(nonce));
  return Buffer.concat([nonce, text, Buffer.from(sum.toString(16).padStart(32, '0').slice(-32), 'hex').reverse()]);
}

/** Takes the place of `restic init`. */
export async function createWithQuickKey({ password, access }: Repository): Promise<void> {
  const dir = (typeof access === 'object' && access.RESTIC_REPOSITORY) || expect.unreachable();
  if (existsSync(dir)) return;
  for (const name of ['keys', 'data', 'index', 'locks', 'snapshots']) mkdirSync(join(dir, name), { recursive: true });
  const [master, salt, cost] = [randomBytes(64), randomBytes(64), { N: 2, r: 1, p: 1 }];
  const part = (start: number, end: number) => master.toString('base64', start, end);
  const data = encrypt(scryptSync(password, salt, 64, cost), {
    encrypt: part(0, 32),
    mac: { k: part(32, 48), r: part(48, 64) },
  });
  const key = JSON.stringify({
    kdf: 'scrypt',
    ...cost,
    salt: salt.toString('base64'),
    data: data.toString('base64'),
  });
  writeFileSync(join(dir, 'keys', createHash('sha256').update(key).digest('hex')), key);
  const config = { version: 1, id: randomBytes(32).toString('hex'), chunker_polynomial: '25b468838dcb75' };
  writeFileSync(join(dir, 'config'), encrypt(master, config));
}

/** For all repositories of one test. */
export function useQuickKeys(): void {
  const spy = vi.spyOn(Target.prototype, 'create').mockImplementation(createWithQuickKey);
  onTestFinished(() => spy.mockRestore());
}
