import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { tarEntries } from '../../lib/fs/tar-tree.ts';
import { scratchDir } from '../data-dir/files.testing.ts';
import { startContainer } from './container.ts';
import { Engine } from './engine.ts';
import { extraCa } from './extra-ca.ts';
import { newRecord } from './host-dir.ts';

const pem = (label: string) => `-----BEGIN ${label}-----\nAAAA\n-----END ${label}-----\n`;

test('a new container gets the certificates of NODE_EXTRA_CA_CERTS before it starts, without keys', async () => {
  const dataDir = scratchDir();
  const file = join(dataDir, 'proxy.pem');
  writeFileSync(file, pem('PRIVATE KEY') + pem('CERTIFICATE'));
  const steps: unknown[] = [];
  class RecordingEngine extends Engine {
    override async run(args: readonly string[], { env = process.env } = {}) {
      const [verb] = args;
      if (verb === 'create') steps.push([args.includes('--env=NODE_EXTRA_CA_CERTS'), env.NODE_EXTRA_CA_CERTS]);
      if (verb === 'start') steps.push(verb);
      return '';
    }
    override async stream(args: readonly string[], { input = Readable.from([]) }) {
      for await (const entry of tarEntries(input)) steps.push([await text(Readable.from(entry)), `${args[2]}/`]);
    }
  }
  const record = await newRecord('docker', undefined);
  const { certificates, variables } = extraCa({ NODE_EXTRA_CA_CERTS: file });
  const spec = { record, isPodman: false, image: { name: 'node', id: 'id' }, mounts: [], ports: [], variables };
  await startContainer({ dataDir, record, engine: new RecordingEngine('docker') }, undefined, spec, certificates);
  expect(steps).toEqual([
    [true, '/var/cache/skiff/extra-ca.crt'],
    [pem('CERTIFICATE'), `${record.container}:/var/cache/skiff/`],
    'start',
  ]);
});

test('a missing file is named in a warning', () => {
  const { variables, notes } = extraCa({ NODE_EXTRA_CA_CERTS: join(scratchDir(), 'gone.pem') });
  expect([variables, notes]).toEqual([{}, [expect.stringMatching(/not passed to the nodes: .*gone\.pem/)]]);
});
