import { createHash } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { describe, expect, onTestFinished, test } from 'vitest';
import { realClock } from '../../../lib/async/clock.ts';
import { silent } from '../../../lib/log.ts';
import type { AuthConfig } from '../cri/types.ts';
import { CachedPulls } from './cached-pulls.ts';
import { CacheDirectory } from './directory.ts';
import type { Disk } from './eviction.ts';

const digestOf = (data: string | Buffer) => `sha256:${createHash('sha256').update(data).digest('hex')}`;

function temporary(): string {
  const dir = mkdtempSync(join(tmpdir(), 'skiff-cache-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  return dir;
}

function emptyCache(disk: Disk = { totalBytes: 1e12, freeBytes: 1e12 }, path = temporary()) {
  let now = Date.now();
  return new CacheDirectory(path, { now: () => (now += 1000) }, async () => disk);
}

/** A new node pulls an image whose blobs have the given texts. Returns those that it downloaded. */
async function pull(directory: CacheDirectory, name: string, texts: string[], auth?: AuthConfig) {
  const dir = temporary();
  const fileOf = (digest: string) => join(dir, digest.slice(7));
  const has = (digest: string) => readdirSync(dir).includes(digest.slice(7));
  const cache = new CachedPulls({
    directory,
    content: {
      fileOf,
      has: async ({ digest }) => has(digest),
      blobsOf: async () => texts.map((text) => ({ digest: digestOf(text), size: text.length })),
      lease: async () => 'lease',
      endLease: async () => {},
      async write(_, { digest }, content) {
        const data = await buffer(content);
        if (digestOf(data) !== digest) throw new Error('unexpected commit digest');
        writeFileSync(fileOf(digest), data);
      },
    },
    nodeLogins: async () => [],
    clock: realClock,
    log: silent,
  });
  const endTurn = await cache.turn(name, auth ? [auth] : [], () => {});
  const pulled = await cache.pull(name, auth, async () => {
    const downloaded = texts.filter((text) => !has(digestOf(text)));
    for (const text of downloaded) writeFileSync(fileOf(digestOf(text)), text);
    return { id: digestOf(texts[0] ?? ''), downloaded };
  });
  endTurn();
  return pulled.downloaded;
}

const blobFiles = ({ path }: CacheDirectory) =>
  readdirSync(join(path, 'blobs')).map((name) => join(path, 'blobs', name));
const contents = (cache: CacheDirectory) =>
  blobFiles(cache)
    .map((file) => readFileSync(file, 'utf8'))
    .sort();

describe.skipIf(process.platform !== 'linux')('the image cache', () => {
  test('nodes that pull at the same time download once', async () => {
    const cache = emptyCache();
    const downloads = await Promise.all([1, 2, 3].map(() => pull(cache, 'app:1', ['config', 'layer'])));
    expect(downloads.flat()).toEqual(['config', 'layer']);
  });

  test('a moved tag, another tag and a digest get the layers that they share', async () => {
    const cache = emptyCache();
    await pull(cache, 'app:1', ['one', 'base']);
    expect(await pull(cache, 'app:1', ['two', 'base'])).toEqual(['two']);
    expect(await pull(cache, 'app:3', ['three', 'base'])).toEqual(['three']);
    expect(await pull(cache, `app@${digestOf('two')}`, ['two', 'base'])).toEqual([]);
    expect(contents(cache)).toEqual(['base', 'three', 'two']);
  });

  test('only the same login can read what a login has pulled', async () => {
    const [cache, login] = [emptyCache(), { username: 'a', password: 'b' }];
    await pull(cache, 'private', ['confidential'], login);
    expect(contents(cache).join()).not.toContain('confidential');
    expect(await pull(cache, 'private', ['confidential'], login)).toEqual([]);
    expect(await pull(cache, 'private', ['confidential'], { ...login, password: 'c' })).toEqual(['confidential']);
    expect(await pull(cache, 'private', ['confidential'])).toEqual(['confidential']);
  });

  test('a login gets a public image, and adds no second copy', async () => {
    const cache = emptyCache();
    await pull(cache, 'app', ['layer']);
    expect(await pull(cache, 'app', ['layer'], { username: 'a', password: 'b' })).toEqual([]);
    expect(contents(cache)).toEqual(['layer']);
  });

  test.each(['LAYER', 'cut'])('a blob that has become "%s" is downloaded and stored again', async (damage) => {
    const cache = emptyCache();
    await pull(cache, 'app', ['layer']);
    for (const file of blobFiles(cache)) writeFileSync(file, damage);
    expect(await pull(cache, 'app', ['layer'])).toEqual(['layer']);
    expect(await pull(cache, 'app', ['layer'])).toEqual([]);
  });

  test('a pull succeeds if the cache is no directory, or its disk is full', async () => {
    const file = join(temporary(), 'file');
    writeFileSync(file, '');
    const full = emptyCache({ totalBytes: 100, freeBytes: 15 });
    for (const cache of [emptyCache(undefined, file), full])
      expect(await pull(cache, 'app', ['layer'])).toEqual(['layer']);
    expect(contents(full)).toEqual([]);
  });

  test('the limit removes the least recently used image, and none but its own files', async () => {
    const cache = emptyCache();
    await cache.setLimit(8);
    for (const name of ['aaaa', 'bbbb', 'aaaa', 'cccc', 'too-large']) await pull(cache, name, [name]);
    expect(contents(cache)).toEqual(['aaaa', 'cccc']);
    writeFileSync(join(cache.path, 'blobs', 'notes'), 'mine');
    await cache.setLimit(0);
    expect(await pull(cache, 'aaaa', ['aaaa'])).toEqual(['aaaa']);
    expect(contents(cache)).toEqual(['mine']);
  });
});
