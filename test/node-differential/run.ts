// npm run node-differential: see README.md. Exits 1 if a difference is unexplained.

import { randomInt } from 'node:crypto';
import { resolve } from 'node:path';
import { Command, InvalidArgumentError } from 'commander';
import type { Case } from './case.ts';
import { causesOf, compare, describe, describeDifference, signatureOf, type Verdict } from './compare.ts';
import type { Kubelet } from './node.ts';
import { type Recording, readRecordings, writeRecordings } from './recording.ts';

/** Each batch gets new nodes, which slow down as dead containers accumulate. */
const BATCH = 250;

function count(text: string): number {
  if (!/^\d+$/.test(text)) throw new InvalidArgumentError('Give a whole number.');
  return Number(text);
}

const command = new Command('npm run node-differential --')
  .option('--peer <dir>', "directory with Kubernetes' kubelet", (dir) => resolve(dir))
  .option('--pods <count>', 'how many seeds to play', count, 250)
  .option('--seed <number>', 'the first seed (default: random)', count)
  .option('--charts <dir>', 'play the pods of the charts below this directory instead')
  .option('--only <regexp>', 'only the matching seeds or charts', '')
  .option('--parallel <count>', 'how many pods run at once on a node', count, 24)
  .option('--patience <factor>', 'multiplies the time for which a pod must be quiet, on a slow machine', count, 1)
  .option('--reruns <count>', 'how often a differing pod is played again', count, 2)
  .option('--record <file>', 'save the pods with what was seen of them')
  .option('--replay <files...>', 'take the pods and the peer from recordings')
  .option('--reuse', 'with --replay, play only the pods that differ in the recording', false)
  .option('--full', 'print every differing pod in full', false)
  .parse();
const options = command.opts<{
  peer?: string;
  pods: number;
  seed?: number;
  charts?: string;
  only: string;
  parallel: number;
  patience: number;
  reruns: number;
  record?: string;
  replay?: string[];
  reuse: boolean;
  full: boolean;
}>();
if (!options.peer && !options.replay) command.error('Give --peer or --replay.');
if (options.peer) process.env.KUBERNETES_PEER = options.peer;

const wanted = new RegExp(options.only);
const verdictOf = ({ played, peer, skiff }: Recording) => compare(played, peer, skiff);
const differs = (recording: Recording) => verdictOf(recording).unexplained.length > 0;

async function newCases(): Promise<Case[]> {
  if (options.charts) return (await import('./charts.ts')).chartCases(options.charts, wanted);
  const first = options.seed ?? randomInt(1, 1e9);
  console.log(`seeds ${first} to ${first + options.pods - 1}`);
  const seeds = Array.from({ length: options.pods }, (_, i) => first + i);
  return (await import('./generate.ts')).generate(seeds.filter((seed) => wanted.test(String(seed))));
}

async function play(some: readonly Recording[], kubelets: readonly Kubelet[], patience: number): Promise<void> {
  for (let done = 0; done < some.length; done += BATCH) {
    const { playAll } = await import('./player.ts');
    const batch = some.slice(done, done + BATCH);
    const cases = batch.map(({ played }) => played);
    const playOn = async (kubelet: Kubelet) => {
      const observations = await playAll(kubelet, cases, {
        parallel: options.parallel,
        patience: patience * options.patience,
      });
      for (const recording of batch) recording[kubelet] = observations.get(recording.played.id);
    };
    // Each node is removed before an error of the other ends the process.
    for (const result of await Promise.allSettled(kubelets.map(playOn)))
      if (result.status === 'rejected') throw result.reason;
    // An interrupted run can still be replayed.
    if (options.record) writeRecordings(options.record, recordings);
    console.log(`${done + batch.length} of ${some.length} pods played after ${Math.round(process.uptime())} s`);
  }
}

function summarize(verdicts: readonly Verdict[]): void {
  const failed = verdicts.filter(({ unexplained }) => unexplained.length > 0);
  const differences = failed.flatMap((verdict) =>
    causesOf(verdict).map((one) => ({ ...one, id: verdict.played.id, step: verdict.step })),
  );
  if (options.full) for (const verdict of failed) console.log(`\n${describe(verdict)}`);
  else
    for (const [signature, [first, ...rest]] of Map.groupBy(differences, signatureOf)) {
      const ids = [...new Set([first, ...rest].map((one) => `${one?.id}:${one?.step}`))];
      if (first) console.log(`${ids.length} × ${signature} (${ids.slice(0, 4)})\n    ${describeDifference(first)}`);
    }
  console.log();
  const reasons = verdicts.flatMap(({ known }) => [...known]);
  for (const [reason, times] of Map.groupBy(reasons, String)) console.log(`known, ${times.length} ×: ${reason}`);
  const alike = verdicts.reduce((sum, verdict) => sum + verdict.alike, 0);
  console.log(`${verdicts.length} pods: ${alike} facts alike, ${failed.length} pods with unexplained differences`);
  process.exitCode = failed.length > 0 ? 1 : 0;
}

const recordings: Recording[] = options.replay
  ? options.replay.flatMap(readRecordings).filter(({ played }) => wanted.test(played.id))
  : (await newCases()).map((played) => ({ played }));
if (recordings.length === 0) command.error('No pod matches --only.');
if (!options.reuse) await play(recordings, options.peer ? ['peer', 'skiff'] : ['skiff'], 1);
for (let attempt = 1; attempt <= options.reruns; attempt++) {
  const again = recordings.filter(differs).map((recording) => ({ recording, before: verdictOf(recording) }));
  if (again.length === 0) break;
  // What does not repeat may still be a race in a kubelet.
  if (options.record && attempt === 1) writeRecordings(`${options.record}.first`, recordings.filter(differs));
  await play(
    again.map(({ recording }) => recording),
    options.peer ? ['peer', 'skiff'] : ['skiff'],
    1 + attempt,
  );
  const resolved = again.filter(({ recording }) => !differs(recording));
  console.log(`rerun ${attempt} of ${again.length} pods: ${again.length - resolved.length} still differ`);
  for (const { before } of resolved)
    console.log(
      `did not repeat: ${before.played.id}: ${[...new Set(before.unexplained.map(signatureOf))].slice(0, 3).join('; ')}`,
    );
}
summarize(recordings.map(verdictOf));
