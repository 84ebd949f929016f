import { expect, test } from 'vitest';
import { WORKER_SCRIPT } from '../../src/addons/grid/commands/worker-script.ts';
import { runPodScript } from '../support/grid-pod.ts';
import { gridProject, type TestFile } from '../support/grid-project.ts';
import { httpCall, type Volunteer } from '../support/grid-volunteer.ts';
import { unmet, whyNoProgram } from '../support/hosts/requirements.ts';

const layout = { inputFiles: ['y', 'x'], outputFiles: ['sum', 'log'] };
const program = '#!/bin/sh\necho noise; cat - x y >sum; [ "$(cat x)" = 3 ] || echo done >log\n';
const files: TestFile[] = [
  ['program', 'any', program],
  ['input', 'a/y', '2'],
  ['input', 'a/x', '1'],
  ['input', 'a-b/y', '4'],
  ['input', 'a-b/x', '3'],
];

/** Returns the first input's task with these output files, the last one first. */
async function deliver(volunteer: Volunteer, outputs: readonly (string | undefined)[], between = async () => {}) {
  const tasks = await volunteer.rpc({ seconds: 1 });
  const [task, second] = tasks;
  if (!task || !second) throw new Error(volunteer.lastReply);
  for (const [index, text] of [...outputs.entries()].reverse()) {
    if (text !== undefined) await volunteer.upload(tasks[index] ?? task, text);
    await between();
  }
  await volunteer.rpc({ reports: [task] });
}

test('outputs agree only if every file does, and files that arrived outlast a restart', async () => {
  const grid = await gridProject({ ...layout, quorum: 2, maxFailures: 5, absoluteTolerance: 0.1 }, files);
  await deliver(grid.invite('ada'), ['12', '1.00'], () => grid.restart());
  await deliver(grid.invite('liar'), ['12', '2.00']);
  expect(await grid.results()).toEqual({});
  await deliver(grid.invite('bob'), ['12', '1.01']);
  await grid.restart();
  expect(await grid.results()).toEqual({ 'a/sum': '12', 'a/log': '1.00' });
});

test('a host gets each input file, and a task that lacks an output file fails with its name', async () => {
  const grid = await gridProject(layout, files);
  const ada = grid.invite('ada');
  await ada.rpc({ seconds: 1 });
  const urls = [...ada.lastReply.matchAll(/<download_url>([^<]+_input_[^<]+)</g)].map(([, url = '']) => url);
  expect(await Promise.all(urls.map(async (url) => (await httpCall(url)).body.toString()))).toEqual(['2', '1']);
  expect((await httpCall(`${urls[0]}`.replace('?', '_2?'))).status).toBe(404);
  ada.held.clear();
  await deliver(ada, ['12', undefined]);
  const message = 'the program wrote no file "log"; check --output-file';
  expect((await grid.status()).recentErrors).toEqual([{ input: 'a', account: 'ada', message }]);
});

test.each<[TestFile, string]>([
  [['input', 'a/x', ''], 'must be y'],
  [['input', 'y', ''], 'must be y'],
  [['shared', 'log', ''], 'has that name'],
])('refuses the file %j', (file, message) =>
  expect(gridProject(layout, [['program', 'any', program], file])).rejects.toThrow(message),
);

test.skipIf(unmet(whyNoProgram('curl')))(
  "a worker pod's script returns all files, or names the missing one",
  async () => {
    const grid = await gridProject({ ...layout, pods: 1 }, files);
    const env = { GRID_URL: grid.url, GRID_DEADLINE: '60', GRID_OUTPUTS: grid.run.outputPaths.join(' ') };
    expect(await runPodScript(grid.root, WORKER_SCRIPT, grid.project.workerToken(grid.run.uid), env)).toBe(0);
    expect(await grid.results()).toEqual({ 'a/sum': '12', 'a/log': 'done\n' });
    expect((await grid.status()).recentErrors).toMatchObject([
      { input: 'a-b', message: expect.stringContaining('no file "log"') },
    ]);
  },
);

test.skipIf(unmet(whyNoProgram('curl')))(
  'a worker pod fails a task that exceeds --disk, and goes on with the next',
  async () => {
    const script =
      '#!/bin/sh\nread -r kib seconds _\nhead -c $((kib * 1024)) /dev/urandom >scratch\nsleep $seconds\necho done\n';
    const grid = await gridProject({ pods: 1, disk: '200Ki', maxOutput: '1Ki' }, [
      ['program', 'any', script],
      ['shared', 'table', 'x'.repeat(400_000)],
      ['input', 'a', '400 600\n'],
      ['input', 'b', '100 0\n'],
    ]);
    const env = { GRID_URL: grid.url, GRID_DEADLINE: '600', GRID_OUTPUTS: 'output' };
    expect(await runPodScript(grid.root, WORKER_SCRIPT, grid.project.workerToken(grid.run.uid), env)).toBe(0);
    expect(await grid.results()).toEqual({ b: 'done\n' });
    expect((await grid.status()).recentErrors).toMatchObject([
      { input: 'a', message: expect.stringMatching(/too much disk space; raise --disk$/) },
    ]);
  },
);
