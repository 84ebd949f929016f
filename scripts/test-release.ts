// make test-release: runs the parts that have not passed on this source, and reports all. A skip is a failure.
import { spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { closeSync, mkdirSync, openSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { inParallel } from '../src/lib/async/in-parallel.ts';
import { messageOf } from '../src/lib/errors/message-of.ts';
import { peerDir, toolPath } from '../test/support/hosts/requirements.ts';
import { commitOf } from './commit.ts';
import { type Part, releaseParts } from './test-release-parts.ts';
import { readResults, recordResult, sourceHash } from './test-release-record.ts';
import { countsOf, describeVerdict, hasPassed, verdictOf } from './test-release-results.ts';
import { root, TestRun } from './test-run.ts';

const dir = resolve(process.env.RESULTS ?? toolPath('test-release'));
const resultsFile = join(dir, 'results.jsonl');
const givenSeed = process.env.SEED || undefined;
const seed = givenSeed ?? String(randomInt(1, 1e9));

async function runPart({ name, command: [program, ...args] }: Part, source: string): Promise<void> {
  const logFile = join(dir, `${name.replace(':', '-')}.${source}.log`);
  console.log(`SEED=${seed} make test-release PARTS=${name}  # writes ${logFile}`);
  const log = openSync(logFile, 'a');
  const started = performance.now();
  const env = { ...process.env, SEED: seed };
  const [status] = await once(spawn(program, args, { cwd: root, env, stdio: ['ignore', log, log] }), 'exit');
  closeSync(log);
  if (sourceHash(root) !== source) throw new Error(`The source changed while ${name} ran, so its result is not kept.`);
  const output = readFileSync(logFile, 'utf8');
  const seconds = Math.round((performance.now() - started) / 1000);
  const result = { part: name, source, commit: commitOf(root), seed, seconds, ...countsOf(output, status === 0) };
  recordResult(resultsFile, result);
  const verdict = verdictOf(name, [result], { source, keepsEarlier: false });
  if (!hasPassed(verdict)) console.log(output.slice(-4000));
  console.log(describeVerdict(name, verdict));
}

async function main(): Promise<number> {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: { jobs: { type: 'string', default: '2' }, keep: { type: 'boolean' }, list: { type: 'boolean' } },
  });
  if (!/^[1-9]\d?$/.test(values.jobs))
    throw new Error(`JOBS must be a whole number from 1 to 99, not "${values.jobs}".`);
  const parts = releaseParts(positionals, seed, peerDir());
  const wanted = { source: sourceHash(root), seed: givenSeed, keepsEarlier: values.keep === true };
  const judge = () => {
    const results = readResults(resultsFile);
    return parts.map((part) => ({ part, verdict: verdictOf(part.name, results, wanted) }));
  };

  const open = values.list ? [] : judge().flatMap(({ part, verdict }) => (hasPassed(verdict) ? [] : [part]));
  if (open.length > 0) {
    mkdirSync(dir, { recursive: true });
    // Once, or parts that start together would each rebuild.
    new TestRun().build();
    for (const part of open.filter(({ runsAlone }) => runsAlone)) await runPart(part, wanted.source);
    const others = open.filter(({ runsAlone }) => !runsAlone);
    await inParallel(others, (part) => runPart(part, wanted.source), Number(values.jobs));
  }

  console.log(`\nThe results for the source ${wanted.source}, from ${resultsFile}:`);
  const verdicts = judge();
  for (const { part, verdict } of verdicts) console.log(describeVerdict(part.name, verdict));
  const passed = verdicts.filter(({ verdict }) => hasPassed(verdict)).length;
  console.log(`${passed} of ${parts.length} parts passed`);
  return passed === parts.length ? 0 : 1;
}

// The exit code is set, not forced, so that parts that still run can remove their clusters.
process.exitCode = await main().catch((error: unknown) => {
  console.error(messageOf(error));
  return 2;
});
