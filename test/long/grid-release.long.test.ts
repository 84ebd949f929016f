import { readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import type { Invitation } from '../../src/addons/grid/api/endpoints.ts';
import { eventually } from '../support/eventually.ts';
import { readFiles, writeFiles } from '../support/grid-fixture.ts';
import { releaseCommand } from '../support/hosts/programs/package.ts';
import { whyNoContainers, whyNoKubectl, whyNoProgram, whyNoRelease } from '../support/hosts/requirements.ts';
import { gridServer, SKIFF } from './grid-server.ts';

const reason = whyNoContainers() ?? whyNoKubectl() ?? whyNoRelease() ?? whyNoProgram('apt-get');
if (reason) console.log(`the test of a release's batch is skipped: ${reason}`);

const poll = <T>(read: () => T | Promise<T>) => expect.poll(read, { timeout: 150_000, interval: 2000 });

test.skipIf(reason !== undefined)(
  'a batch of release 0.2.0 goes on in this build and back in the release, and its backup is named as restored',
  async () => {
    const release = await releaseCommand('5854a4e4');
    const { at, skiff, status, startClient, whileStopped } = await gridServer('grid-release', release);
    const script = `#!/bin/sh\nread name\nuntil [ -e ${at('go')}/$name ]; do sleep 1; done\necho $name done\n`;
    writeFiles(at('.'), { gated: script, 'inputs/a': 'a\n', 'inputs/b': 'b\n', 'inputs/c': 'c\n', 'go/a': '' });
    await skiff('grid', 'submit', 'old', '--program', at('gated'), '--inputs', at('inputs'), '--quorum=1');
    const { loopbackUrl, accountKey }: Invitation = JSON.parse(await skiff('grid', 'invite', 'ada', '-o', 'json'));
    const client = startClient('ada', {
      options: '<ncpus>3</ncpus><allow_multiple_clients>0</allow_multiple_clients>',
    });
    const requests = () => client.log.split('Scheduler request completed').length;
    const update = async () => {
      await eventually(() => skiff('grid', 'status'));
      const before = requests();
      await client.command('--project', loopbackUrl, 'update');
      await poll(requests).toBeGreaterThan(before);
    };
    await client.command('--project_attach', loopbackUrl, accountKey);
    await poll(() => status('old')).toMatchObject({ validated: 1, running: 2 });
    await skiff('backup', at('old.tar.gz'));

    const lastStart = readFileSync(at('data/skiff-server.json'));
    await whileStopped(undefined, SKIFF);
    await update();
    await client.command('--project', loopbackUrl, 'detach');
    await client.command('--project_attach', loopbackUrl, accountKey);
    writeFiles(at('go'), { b: '' });
    await poll(() => status('old')).toMatchObject({ validated: 2, running: 1, released: [{ tasks: 2 }] });
    expect((await status('old'))?.conditions).toHaveLength(2);

    // An upgrade that is undone puts this record back, or the release would refuse the data as a downgrade.
    await whileStopped(() => writeFile(at('data/skiff-server.json'), lastStart), release);
    await update();
    writeFiles(at('go'), { c: '' });
    const accounts = [{ credit: 3, errors: 0, timeouts: 0 }];
    await poll(() => status('old')).toMatchObject({ phase: 'Succeeded', accounts });
    await skiff('grid', 'results', 'old', at('results'));
    expect(readFiles(at('results'))).toEqual({ a: 'a done\n', b: 'b done\n', c: 'c done\n' });

    await client.stop();
    await whileStopped(() => skiff('restore', at('old.tar.gz')), SKIFF);
    await poll(async () => (await status('old'))?.conditions?.at(-1)).toMatchObject({ type: 'Restored' });
    expect(await status('old')).toMatchObject({ phase: 'Running', validated: 1 });
  },
);
