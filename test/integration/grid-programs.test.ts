import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, expect, test, vi } from 'vitest';
import { batches } from '../../src/addons/grid/api/batch.ts';
import { createProgram } from '../../src/apps/cli/program.ts';
import { createHttpClient } from '../../src/kube/client/http/http-client.ts';
import { loadKubeconfig } from '../../src/kube/client/http/kubeconfig.ts';
import { realClock } from '../../src/lib/async/clock.ts';
import { startCluster } from '../../src/testing/cluster/index.ts';
import { gridUser, readFiles, writeFiles } from '../support/grid-fixture.ts';

const dir = mkdtempSync(join(tmpdir(), 'skiff-grid-test-'));
const at = (name: string) => join(dir, name);
const cluster = await startCluster({ addons: ['grid'], https: true });
const exe = Buffer.from(`${'MZ'.padEnd(60, '\0')}\x40\0\0\0PE\0\0\x64\x86`, 'latin1');
writeFiles(dir, {
  'admin.kubeconfig': cluster.https?.kubeconfig ?? '',
  'a.exe': exe,
  'run.sh': '#!/bin/sh\n',
  out: '',
});
writeFiles(at('inputs'), { a: 'a', b: 'b'.repeat(1_500_000), c: '', d: 'd' });
const config = loadKubeconfig(at('admin.kubeconfig'));
const client = createHttpClient({ config, userAgent: 'test', clock: realClock });
const user = gridUser(client, dir);
const log = vi.spyOn(console, 'log').mockImplementation(() => {});
const grid = (command: string, ...args: string[]) =>
  createProgram().parseAsync(['grid', command, '--data-dir', dir, ...args], { from: 'user' });
const submit = (name: string, program: string, ...flags: string[]) =>
  grid('submit', name, '--program', at(program), '--inputs', at('inputs'), '--quorum=1', ...flags);

const listeners = process.listeners('SIGINT');
afterEach(async () => {
  for (const added of process.listeners('SIGINT')) if (!listeners.includes(added)) process.off('SIGINT', added);
  await client.resource(batches).deleteCollection('default');
});
afterAll(async () => {
  log.mockRestore();
  await client.close();
  await cluster.stop();
  rmSync(dir, { recursive: true });
});

test('a task without an output fails with its stderr, and a retry runs only such inputs', async () => {
  await submit('some', 'run.sh', '--max-failures=1', '--', 'kept');
  const ada = await user.invite('ada');
  const tasks = await ada.rpc({ seconds: 3600 });
  await expect(grid('retry', 'some')).rejects.toThrow('the batch is running');
  for (const task of tasks.filter(({ name }) => /_[03]_0$/.test(name))) await ada.upload(task, 'fine');
  const stderr = 'b&#195;&#182;se\n<message>process exited with code 3</message>';
  await ada.rpc({ reports: tasks.map(({ name }) => ({ name, stderr })) });
  const message = 'process exited with code 3: böse';
  expect((await user.results('some')).failures).toEqual(['b', 'c'].map((name) => ({ name, message })));
  await grid('retry', 'some', '--memory=1Gi');
  const { spec } = await client.resource(batches).get('default', 'some-retry');
  expect(spec).toMatchObject({ inputs: 2, args: ['kept'], quorum: 1, memory: '1Gi' });
  await ada.work((input) => String(input.length));
  expect((await user.results('some-retry')).files).toEqual({ b: '1500000', c: '0' });
});

test('folders of input files become folders of results, and a retry keeps the layout', async () => {
  const cases = writeFiles(at('cases'), { 'a/x': '1', 'a/y': '2', 'a-b/c/x': '3', 'a-b/c/y': '4' });
  const flags = ['--program', at('run.sh'), '--inputs', cases, '--quorum=1', '--max-failures=1', '--input-file=y'];
  await expect(grid('submit', 'fit', ...flags)).rejects.toThrow('each input is a subfolder with only y');
  await expect(grid('submit', 'fit', ...flags, '--input-file=x', '--input-file=z')).rejects.toThrow(
    'a/z": no such file',
  );
  await grid(
    'submit',
    'fit',
    ...flags,
    '--input-file=x',
    '--output-file=large',
    '--output-file=small',
    '--max-output=2Mi',
  );
  const bob = await user.invite('bob');
  const files = await bob.rpc({ seconds: 3600 });
  const large = 'x'.repeat(1_500_000);
  for (const [index, file] of files.slice(0, 2).entries()) await bob.upload(file, index === 0 ? large : '');
  await bob.rpc({ reports: files.filter((_, index) => index % 2 === 0) });
  const failed = grid('results', 'fit', at('fit'), '-n', 'default');
  await expect(failed).rejects.toThrow(/^1 input failed/);
  await expect(failed).rejects.toThrow(`with: skiff grid retry fit --data-dir ${dir} -n default`);
  expect(readFiles(at('fit'))).toEqual({ 'a/large': large, 'a/small': '' });
  await grid('retry', 'fit');
  const { spec } = await client.resource(batches).get('default', 'fit-retry');
  expect(spec).toMatchObject({ inputs: 1, inputFiles: ['y', 'x'], outputFiles: ['large', 'small'] });
});

test('a Windows host gets no script, and at first two tasks of a signed program', async () => {
  await submit('script', 'run.sh');
  await submit('native', 'a.exe', '--boinc', '--app-file', at('a.exe'), '--', 'a b');
  const host = await user.invite('windows');
  host.host.platform = 'windows_x86_64';
  expect(await host.rpc({ seconds: 3600 })).toHaveLength(2);
  expect(host.lastReply).toMatch(/_program_0\.exe<\/file_name>\n<main_program\/>/);
  expect(host.lastReply).toMatch(/_app_0\.exe<\/file_name>\n<open_name>a\.exe<\/open_name>\n<\/file_ref>/);
  expect(host.lastReply.match(/<file_signature>/g)).toHaveLength(2);
  expect(host.lastReply).toContain('<command_line>&#34;a b&#34;<');
  expect(await host.rpc({ seconds: 3600 })).toEqual([]);
});

test.each([
  ['a.exe', [], 'submit those with --boinc'],
  ['run.sh', ['--boinc'], 'submit it without --boinc'],
  ['run.sh', ['--input-name=x'], 'need --boinc'],
  ['a.exe', ['--boinc', '--', 'a<b'], 'must be printable ASCII'],
  ['a.exe', ['--boinc', '--output-name=IN'], 'must differ'],
  ['a.exe', ['--boinc', '--output-name=stderr.txt'], 'must not contain'],
  ['run.sh', ['--output-file=x', '--output-file=X'], 'must differ from the others'],
  ['run.sh', ['--gpu-memory=1Gi'], 'needs --gpu'],
  ['run.sh', ['--gpu=nvidia', '--pods=1', '--image=x'], 'worker pods have no GPU'],
  ['run.sh', ['--validator', at('run.sh')], 'needs --validator-image'],
  ['run.sh', ['--validator-timeout=1m'], 'need --validator'],
  ['run.sh', ['--validator', at('a.exe'), '--validator-image=x'], 'a program for Linux'],
  [
    'run.sh',
    ['--validator', at('run.sh'), '--validator-image=x', '--quorum=2', '--absolute-tolerance=1'],
    'omit the tolerance',
  ],
  ['run.sh', ['--output-file=input'], 'has the name of an input'],
  ['run.sh', ['--output-file=a b'], 'should match'],
  ['a.exe', ['--boinc', '--output-file=x', '--output-name=y'], 'logical names already'],
  ['a.exe', ['--boinc', '--file', at('out')], 'has that name'],
])('refuses %s with unusable flags (%#)', (program, flags, message) =>
  expect(submit('bad', program, ...flags)).rejects.toThrow(message),
);
