/** `npm run bench -- release [COMMIT]`: this build beside the last release, or beside COMMIT. See README.md. */
import { execFile, execFileSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parseArgs, promisify } from 'node:util';
import { checkOutRelease } from '../test/support/hosts/programs/package.ts';
import { releases } from '../test/support/hosts/requirements.ts';
import { temporaryDirectory } from './server.ts';
import { printTable, ratioRow } from './table.ts';

const API_PAIRS = 3;
const ROLLOUT_PAIRS = 5;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { objects: { type: 'string', default: '5000' } },
});
const [commit = releases.at(-1)?.commit, ...extra] = positionals;
if (!commit || extra.length > 0 || !/^[1-9]\d*$/.test(values.objects)) {
  console.error('usage: npm run bench -- release [COMMIT] [--objects COUNT]');
  process.exit(2);
}

const own = dirname(import.meta.dirname);
const path = (program: string): string => join(import.meta.dirname, program);
const run = (program: string, ...args: string[]) =>
  execFileSync(process.execPath, [path(program), ...args], { stdio: 'inherit' });

/** CPU time per pod, by phase. The builds share one core, so that a change in the machine's speed affects both. */
async function rollout(build: string): Promise<Map<string, number>> {
  const command = [process.execPath, path('controllers.ts'), values.objects, '100', '0', '--build', build];
  const { stdout } = await promisify(execFile)('taskset', ['--cpu-list', '0', ...command]);
  const phases = [...stdout.matchAll(/^(\S+): .* (\d+) µs in all$/gm)];
  if (phases.length === 0) throw new Error(`controllers.ts printed no figures:\n${stdout}`);
  return new Map(phases.map(([, phase = '', micros]) => [phase, Number(micros)]));
}

async function printRollouts(baseline: string): Promise<void> {
  const pairs: [own: Map<string, number>, old: Map<string, number>][] = [];
  for (let i = 0; i < ROLLOUT_PAIRS; i++) pairs.push(await Promise.all([rollout(own), rollout(baseline)]));
  const ratios = (phase: string) => pairs.map(([own, old]) => Number(own.get(phase)) / Number(old.get(phase)));
  printTable([
    ['In-process rollout, ratio to the baseline', 'Median', 'Lowest', 'Highest'],
    ...[...(pairs[0]?.[0].keys() ?? [])].map((phase) => ratioRow(phase, ratios(phase))),
  ]);
}

const directory = temporaryDirectory();
try {
  // The command builds itself on first use.
  execFileSync(await checkOutRelease(commit, directory), ['version'], { stdio: ['ignore', 'ignore', 'inherit'] });
  console.log(`The baseline is commit ${commit}. A ratio above 1 means that this build costs more.`);
  const together = ['--baseline', join(directory, 'dist/skiff.mjs'), '--together', '--objects', values.objects];
  run('api/main.ts', ...together, '--kind', 'pods', '--pairs', String(API_PAIRS));
  run('api/main.ts', ...together, '--kind', 'custom', '--pairs', '1');
  await printRollouts(directory);
  run('start.ts', '--baseline', directory);
} finally {
  rmSync(directory, { recursive: true, force: true });
}
