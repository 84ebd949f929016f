import { linkSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { batches } from '../../utils/collections/batches.ts';
import { Slab } from '../../utils/collections/slab.ts';
import { fsyncPath } from '../../utils/fs/fsync.ts';
import type { RestoredRecord } from '../snapshot.ts';
import { dataFile, type Environment, lockFile, openEnvironment } from './environment.ts';
import { Headroom } from './headroom.ts';
import type { OwnedFile } from './ownership.ts';
import {
  bytesInFile,
  decodeState,
  encodeFormat,
  encodeIndex,
  encodeLog,
  encodeState,
  INITIAL_STATE,
  positionOf,
  type State,
} from './records.ts';
import { commitSize, requireSpace } from './space.ts';
import type { Table } from './table.ts';

/* A store file is built aside and moved into place when it is complete, so a crash never leaves a partial one. */

const TRANSACTION = { count: 256, bytes: 4 * 1024 * 1024 };

/** Fails with EEXIST where the directory has a store file. */
export function createFile(directory: string): Promise<void> {
  return build(directory, linkSync, async () => INITIAL_STATE);
}

/** Replaces a file with a copy in the current format. Revisions, history and expiry times stay. */
export function migrateFile({ directory, env: old, read }: OwnedFile): Promise<void> {
  const replace = (from: string, to: string) => {
    renameSync(from, to);
    // The lock file holds the transaction ID of the old file, which a running backup may still have open.
    rmSync(lockFile(directory));
  };
  return build(directory, replace, async (env) => {
    const copy = <K>(from: Table<K>, to: Table<K>, start: K) =>
      writeAll(env, from.range({ start, ...read }), ({ key, value }) => to.put(key, value));
    await copy(old.index, env.index, '\0');
    await copy(old.log, env.log, 0);
    await copy(old.expiry, env.expiry, [0, 0]);
    await copy(old.times, env.times, 0);
    return decodeState(old.meta.get('state', read));
  });
}

/**
 * Creates a store file from records with distinct keys. Each gets a revision of its own above `after`, and all history
 * counts as compacted. Returns the store's revision.
 */
export async function importFile(
  directory: string,
  records: AsyncIterable<RestoredRecord>,
  { after, now }: { readonly after: number; readonly now: number },
): Promise<number> {
  let revision = after;
  let liveBytes = 0;
  const memory = new Slab();
  await build(directory, linkSync, async (env) => {
    await writeAll(env, records, ({ key, value, ttlSeconds }) => {
      const position = positionOf(++revision, 0);
      const created = { createRevision: revision, version: 1 };
      const bytes = bytesInFile(Buffer.byteLength(key), value.length);
      const expires = ttlSeconds === undefined ? 0 : now + ttlSeconds * 1000;
      env.log.putRow(
        position,
        encodeLog({ type: 'put', key, value, previousPosition: 0, previousBytes: 0, ...created }, memory),
      );
      env.index.put(key, encodeIndex({ position, expires, bytes, ...created }));
      if (expires > 0) env.expiry.put([expires, position], Buffer.from(key));
      liveBytes += bytes;
    });
    return { revision, compacted: revision, swept: positionOf(revision + 1, 0) - 1, historyBytes: 0, liveBytes };
  });
  return revision;
}

async function build(
  directory: string,
  install: (from: string, to: string) => void,
  fill: (env: Environment) => Promise<State>,
): Promise<void> {
  requireSpace(directory);
  const temporary = mkdtempSync(join(directory, '.build-'));
  try {
    const env = openEnvironment(temporary, 'build');
    try {
      const state = await fill(env);
      env.root.transactionSync(() => {
        env.meta.put('format', encodeFormat());
        env.meta.put('state', encodeState(state));
      });
    } finally {
      await env.root.close();
    }
    fsyncPath(env.file);
    install(env.file, dataFile(directory));
    fsyncPath(directory);
  } finally {
    rmSync(temporary, { recursive: true, force: true });
  }
}

async function writeAll<T extends { readonly value: Buffer }>(
  env: Environment,
  rows: Iterable<T> | AsyncIterable<T>,
  write: (row: T) => void,
): Promise<void> {
  const headroom = new Headroom(env);
  try {
    for await (const batch of batches(rows, { ...TRANSACTION, sizeOf: ({ value }) => value.length })) {
      const bytes = batch.reduce((sum, { value }) => sum + value.length, 0);
      const size = commitSize(batch.length, 0, bytes);
      requireSpace(dirname(env.file), size);
      headroom.reserve(size);
      env.root.transactionSync(() => batch.forEach(write));
    }
  } finally {
    headroom.close();
  }
}
