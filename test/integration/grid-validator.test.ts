import { mkdirSync, readdirSync, readFileSync, statSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { BatchSpec } from '../../src/addons/grid/api/batch.ts';
import { gridChecks } from '../../src/addons/grid/commands/status-checks.ts';
import { VALIDATOR_SCRIPT } from '../../src/addons/grid/commands/worker-script.ts';
import { findProgram } from '../../src/lib/process/find-program.ts';
import { runPodScript, stateOf } from '../support/grid-pod.ts';
import { gridProject } from '../support/grid-project.ts';
import { httpCall } from '../support/grid-volunteer.ts';
import { unmet, whyNoProgram } from '../support/hosts/requirements.ts';

const withValidator = (script: string, spec: Partial<BatchSpec> = {}) =>
  gridProject({ validator: { timeoutSeconds: 60 }, maxFailures: 5, ...spec }, [
    ['program', 'any', 'x'],
    ['shared', 'suffix', '!'],
    ['validator', 'any', `#!/bin/sh\n${script}\n`],
    ['input', 'a', 'one'],
    ['input', 'b', 'two'],
  ]);
type Grid = Awaited<ReturnType<typeof withValidator>>;

/** The script would wait five seconds before it asks again. The validators that it starts do not see this function. */
const SHORT_PAUSES = 'sleep() { command sleep 0.3; }; ';

const runValidator = ({ root, url, project, run }: Grid, timeout = 60, env = {}) =>
  runPodScript(root, SHORT_PAUSES + VALIDATOR_SCRIPT, project.validatorToken(run.uid), {
    GRID_URL: url,
    GRID_TIMEOUT: `${timeout}`,
    ...env,
  });

/** A PATH that starts with BusyBox's programs, as in an Alpine image. */
function busyboxPath({ root }: Grid): string {
  const bin = join(root, 'busybox');
  mkdirSync(bin);
  for (const name of ['sh', 'timeout', 'setsid', 'tail']) symlinkSync(findProgram('busybox') ?? '', join(bin, name));
  return `${bin}:${process.env.PATH}`;
}

describe.skipIf(unmet(whyNoProgram('curl')))("the validator's script", () => {
  test('rejects one output, outvotes another, and accepts different ones that agree, after a restart', async () => {
    const script = `case $1 in
      check) if grep -qi "^$(cat "$2" suffix)" "$3"; then echo valid; else echo 'no match' >&2; echo invalid; fi ;;
      compare) if [ "$(wc -c <"$3")" = "$(wc -c <"$4")" ]; then echo agree; else echo disagree; fi ;;
    esac`;
    const grid = await withValidator(script, { quorum: 2 });
    await grid.invite('broken').work(() => 'garbage');
    await grid.invite('liar').work((input) => `${input}! and more`);
    await grid.restart();
    expect(await grid.status()).toMatchObject({
      validated: 0,
      running: 0,
      message: '4 outputs wait for the validator',
    });
    const ended = runValidator(grid);
    await expect.poll(() => grid.run.ledger.submitted.size, { timeout: 20_000 }).toBe(0);
    await grid.invite('ada').work((input) => `${input}!`);
    await expect.poll(() => grid.run.ledger.submitted.size, { timeout: 20_000 }).toBe(0);
    await grid.invite('bob').work((input) => `${input}!`.toUpperCase());
    expect(await ended).toBe(0);
    await grid.restart();
    expect(await grid.results()).toEqual({ a: 'one!', b: 'two!' });
    const { accounts = [], recentErrors } = await grid.status();
    const scores = accounts.map(({ name, credit, invalid }) => `${name} ${credit} ${invalid}`);
    expect(scores).toEqual(['ada 2 0', 'bob 2 0', 'broken 0 2', 'liar 0 2']);
    expect(recentErrors?.[0]?.message).toBe('the validator rejected the output: no match');
  }, 60_000);

  test.each([
    ['echo valid; echo oops >&2; exit 1', 'it exited with code 1 oops'],
    ['exit 0', 'its last line was neither valid nor invalid'],
    ['echo valid; echo; exit 0', 'its last line was neither valid nor invalid but ""'],
    ['printf "invalid%194s\\n" ""; exit 0', 'its last line was neither valid nor invalid'],
    ['echo valid; exec sleep 20', 'it was killed, after 2 seconds'],
  ])(
    'validates nothing and charges nobody where it runs "%s", and goes on',
    async (fault, message) => {
      const grid = await withValidator(`if grep -q one "$3"; then ${fault}; fi; echo valid`);
      await grid.invite('ada').work((input) => input);
      void runValidator(grid, fault.includes('sleep') ? 2 : 60);
      await expect.poll(() => grid.results(), { timeout: 20_000 }).toEqual({ b: 'two' });
      const status = await grid.status();
      expect(status.message).toContain(`failed on the output of ada for "a": ${message}`);
      expect(status).toMatchObject({ phase: 'Running', accounts: [{ credit: 1, invalid: 0, errors: 0 }] });
    },
    30_000,
  );

  describe.skipIf(process.platform !== 'linux').for(['the system', ...(findProgram('busybox') ? ['BusyBox'] : [])])(
    'with the programs of %s',
    (programs) => {
      const start = (grid: Grid, timeout: number) =>
        runValidator(grid, timeout, { ROOT: grid.root, ...(programs === 'BusyBox' && { PATH: busyboxPath(grid) }) });

      test('ends the processes of a run that hangs, and of one that leaves them behind', async () => {
        const grid = await withValidator('sleep 25 & echo $! >>"$ROOT/pids"; ! grep -q one "$3" || wait; echo valid');
        await grid.invite('ada').work((input) => input);
        void start(grid, 2);
        await expect.poll(() => grid.results(), { timeout: 20_000 }).toEqual({ b: 'two' });
        const pids = readFileSync(join(grid.root, 'pids'), 'utf8').trim().split('\n');
        expect(pids.map(stateOf)).toEqual(['Z', 'Z']);
      }, 30_000);

      test('reads a verdict before spaces and CRLF, and stores only the end of a long output', async () => {
        const grid = await withValidator('seq 500000; seq 500000 >&2; printf "valid \\r\\n"');
        await grid.invite('ada').work((input) => input);
        void start(grid, 60);
        await expect.poll(() => grid.results(), { timeout: 20_000 }).toEqual({ a: 'one', b: 'two' });
        const pod = join(grid.root, readdirSync(grid.root).find((name) => name.startsWith('pod-')) ?? '');
        expect(['stdout', 'errors'].map((name) => statSync(join(pod, name)).size)).toEqual([200, 200]);
      }, 30_000);
    },
  );
});

test('a validator counts as silent only after the time for its check and each comparison', async () => {
  const grid = await withValidator('', { quorum: 2, validator: { timeoutSeconds: 600 } });
  const { validation, ledger } = grid.run;
  await grid.invite('ada').work((input) => input);
  for (const task of [...ledger.submitted]) validation?.answer(task, { kind: 'valid', agrees: new Map() });
  await grid.invite('bob').work((input) => input);
  expect(validation?.next(0)?.others).toHaveLength(1);
  const problems = [0, 1200, 1261].map((seconds) => validation?.problem(seconds * 1000));
  expect(problems).toEqual([undefined, undefined, 'silent']);
});

test('outputs outlast their deadline without a validator, and the batch says that it is missing', async () => {
  const grid = await withValidator('');
  await grid.invite('ada').work((input) => input);
  await grid.status();
  const status = await grid.status(86_400);
  expect(status).toMatchObject({ validated: 0, failed: 0, accounts: [{ timeouts: 0 }] });
  expect(status.conditions?.at(-1)).toMatchObject({ type: 'Stalled', reason: 'ValidatorSilent' });
});

test('skiff status names a restore beside a validator that is missing', async () => {
  const grid = await withValidator('');
  await grid.invite('ada').work((input) => input);
  await grid.restart(0, grid.backup());
  await grid.status();
  const status = await grid.status(3600);
  const metadata = { name: 'fit', namespace: 'default', uid: '', resourceVersion: '', creationTimestamp: '' };
  expect(gridChecks([{ apiVersion: '', kind: '', metadata, spec: grid.run.spec, status }])).toMatchObject([
    { healthy: false, message: expect.stringMatching(/wait for the validator.*restored from a backup/) },
  ]);
});

test('only the validator reads outputs and gives verdicts, and only complete ones count', async () => {
  const grid = await withValidator('', { quorum: 2, pods: 1 });
  const { project, run, url } = grid;
  const ada = grid.invite('ada');
  await ada.work((input) => input);
  await grid.invite('bob').work((input) => input);
  const own = `${project.validatorToken(run.uid)}~validator`;
  const call = async (token: string, path: string, body?: string) =>
    (await httpCall(`${url}${token}/${path}`, body, body ? { method: 'PUT' } : {})).status;
  const task = `${run.uid}_task_0`;
  const volunteers = project.accounts.list().map((account) => project.accountToken(account));
  for (const token of [...volunteers, ...['0', 'validator'].map((name) => `${project.workerToken(run.uid)}~${name}`)]) {
    expect([await call(token, `files/${task}_0`), await call(token, `verdict/${task}_0`, 'valid')]).toEqual([404, 404]);
  }
  expect(await call(own, 'next/x86_64', '')).toBe(404);
  expect(await call(own, `verdict/${task}_0`, 'valid\n')).toBe(200);
  expect(await call(own, `verdict/${task}_0`, 'invalid\n')).toBe(404);
  expect(await call(own, `verdict/${task}_1`, 'valid\n')).toBe(409);
  expect(await call(own, `verdict/${task}_1`, 'valid\n0 maybe\n')).toBe(400);
  expect(await grid.results()).toEqual({});
  expect(await call(own, `verdict/${task}_1`, 'valid\n0 agree\n')).toBe(200);
  expect(await grid.results()).toEqual({ a: 'one' });
});
