import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { expect, onTestFinished, test, vi } from 'vitest';
import { scratchDirectory, TestDataDir } from '../../../../test/support/backup-fixture.ts';
import { aesGcm } from '../../../kube/component-base/ciphers.ts';
import { VolumeDirectory } from '../../../node/volumes/exports.ts';
import { SYSTEM_NAMESPACE_KEY } from '../../state-checks/keys.ts';
import { fileEntry, readArchive, writeArchive } from './archive.ts';
import { BackupReader } from './reader.ts';
import { backupOfFile } from './source.ts';

async function open(file: string) {
  const reader = await BackupReader.open(file);
  onTestFinished(() => reader[Symbol.asyncDispose]());
  return { reader, contents: await reader.verify() };
}

test('the volumes of format 1 load in one pass, and also out of order', async () => {
  const objects = await open(await (await TestDataDir.create()).backup());
  const file = join(scratchDirectory(), 'released.tar.gz');
  await writeArchive(
    (chunks) => writeFile(file, chunks),
    async (add) => {
      for await (const entry of readArchive(objects.reader.plaintext())) await add(entry);
      for (const name of ['a', 'b', 'c']) {
        await add({ ...fileEntry(`volumes/${name}`, Buffer.alloc(0), 0), type: 'directory', mode: 0o700, body: [] });
        await add(fileEntry(`volumes/${name}/file`, Buffer.from(name), 0));
      }
    },
  );
  const { reader, contents } = await open(file);
  const { volumes } = await backupOfFile(reader, contents);
  const passes = vi.spyOn(reader, 'plaintext');
  async function load(order: typeof volumes) {
    const path = scratchDirectory();
    for (const volume of order) await volume.load(new VolumeDirectory({ path, owner: 'test' }), path);
    return order.map(({ directory }) => readFileSync(join(path, directory, 'file'), 'utf8')).join('');
  }
  expect([await load(volumes), passes.mock.calls.length]).toEqual(['abc', 1]);
  expect(await load(volumes.toReversed())).toBe('cba');
});

test("Secrets open with Skiff's own key, and those with a user's key are refused when selected", async () => {
  const [secret, key] = [randomBytes(32), '/registry/secrets/shop/own'];
  const dir = await TestDataDir.create({
    [SYSTEM_NAMESPACE_KEY]: '{"metadata":{"name":"kube-system"}}',
    '/registry/secrets/bank/pin': 'k8s:enc:aescbc:v1:mine:xxxx',
  });
  const sealed = aesGcm(secret).encrypt(Buffer.from('{"metadata":{"name":"own"}}'), key);
  const value = Buffer.concat([Buffer.from('k8s:enc:aesgcm:v1:skiff-0123456789ab:'), sealed]);
  await dir.run((store) => store.txn([{ type: 'put', key, value }]));
  const keys = [{ name: 'skiff-0123456789ab', secret: secret.toString('base64') }];
  writeFileSync(
    dir.path('pki/secrets-encryption.json'),
    JSON.stringify({ resources: [{ providers: [{ aesgcm: { keys } }] }] }),
  );
  const { reader, contents } = await open(await dir.backup());
  const objectsOf = async (name: string) =>
    Readable.from((await backupOfFile(reader, contents, { namespaces: [name] })).objects()).toArray();
  expect(await objectsOf('shop')).toEqual([{ metadata: { name: 'kube-system' } }, { metadata: { name: 'own' } }]);
  await expect(objectsOf('bank')).rejects.toThrow('secrets/bank/pin is encrypted with a key that is not in the backup');
});
