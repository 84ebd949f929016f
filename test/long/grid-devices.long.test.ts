import { expect, test } from 'vitest';
import { readFiles, writeFiles } from '../support/grid-fixture.ts';
import { whyNoContainers, whyNoKubectl, whyNoProgram } from '../support/hosts/requirements.ts';
import { gridServer } from './grid-server.ts';

const reason = whyNoContainers() ?? whyNoKubectl() ?? whyNoProgram('apt-get');
if (reason) console.log(`the grid devices suite is skipped: ${reason}`);

const PROGRAM = `#!/bin/sh
cat x y >joined
[ "$(cat x)" = bad ] || echo "$SKIFF_GPU_DEVICE" >device
`;

test.skipIf(reason !== undefined)(
  'only the stock client that declares a device gets its tasks, which have several files',
  { timeout: 300_000 },
  async () => {
    const { at, skiff, attach, status } = await gridServer('grid-devices');
    const poll = <T>(read: () => T | Promise<T>) => expect.poll(read, { timeout: 100_000, interval: 2000 });
    writeFiles(at('.'), { program: PROGRAM, 'in/a/x': '1', 'in/a/y': '2', 'in/b/x': 'bad', 'in/b/y': '' });
    const files = ['--input-file=x', '--input-file=y', '--output-file=joined', '--output-file=device'];
    const settings = ['--gpu=fpga', '--quorum=1', '--max-failures=1'];
    await skiff('grid', 'submit', 'fit', '--program', at('program'), '--inputs', at('in'), ...files, ...settings);
    const plain = await attach('plain');
    await poll(() => plain.log).toContain('a task needs a GPU of the type fpga and the host reports none');

    const options =
      '<no_gpus>0</no_gpus><coproc><type>FPGA</type><count>1</count><device_nums>3</device_nums></coproc>';
    const equipped = await attach('equipped', { options });
    await poll(() => status('fit')).toMatchObject({
      phase: 'Failed',
      accounts: [{ name: 'equipped', credit: 1, errors: 1 }],
      recentErrors: [{ input: 'b', message: 'the program wrote no file "device"; check --output-file' }],
    });
    await expect(skiff('grid', 'results', 'fit', at('out'))).rejects.toThrow('1 input failed');
    expect(readFiles(at('out'))).toEqual({ 'a/joined': '12', 'a/device': '3\n' });
    expect(equipped.log).toMatch(/Requesting new tasks for .*FPGA/);
  },
);
