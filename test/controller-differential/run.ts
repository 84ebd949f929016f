// npm run controller-differential -- --peer DIR: see README.md. Exits 1 if a difference is unexplained.

import { execFileSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { join } from 'node:path';
import { Command, InvalidArgumentError } from 'commander';
import { parseMinor } from '../../src/lib/kubernetes-version.ts';
import { replay, type Verdict } from './compare.ts';
import { rules } from './differences.ts';
import { generate } from './generate.ts';
import { type Cluster, playAll } from './lockstep.ts';
import { startPeer } from './peer.ts';
import { type Recording, readRecordings, writeRecordings } from './recording.ts';
import { describe, signatureOf } from './report.ts';
import type { Sequence } from './steps.ts';

/** Each batch gets a new peer, which slows down as objects accumulate. */
const BATCH = 250;

function count(text: string): number {
  if (!/^\d+$/.test(text)) throw new InvalidArgumentError('Give a whole number.');
  return Number(text);
}

const command = new Command('npm run controller-differential --')
  .option('--peer <dir>', 'directory with etcd, kube-apiserver and kube-controller-manager')
  .option('--sequences <count>', 'how many seeds to play', count, 500)
  .option('--seed <number>', 'the first seed (default: random)', count)
  .option('--scenarios <regexp>', 'only the seeds of matching scenarios', '')
  .option('--reruns <count>', 'how often a differing sequence is played again', count, 2)
  .option('--record <file>', "save the sequences with the peer's outcomes")
  .option('--replay <file>', 'compare with a recording instead of a peer')
  .option('--full', 'print every differing sequence in full', false)
  .parse();
const options = command.opts<{
  peer?: string;
  sequences: number;
  seed?: number;
  scenarios: string;
  reruns: number;
  record?: string;
  replay?: string;
  full: boolean;
}>();

// The peer's programs are killed when this process exits, which a signal's default action would skip.
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1));

const isWanted = ({ scenario }: Sequence) => new RegExp(options.scenarios).test(scenario);
const differs = ({ unexplained }: Verdict) => unexplained !== undefined;
const recordingsOf = (verdicts: readonly Verdict[]): Recording[] =>
  verdicts.flatMap(({ isTakeover, recording }) => (isTakeover ? [] : recording));

async function compareWithPeer(directory: string): Promise<Verdict[]> {
  const reported = execFileSync(join(directory, 'kube-apiserver'), ['--version'], { encoding: 'utf8' });
  const minor = parseMinor(/\d+\.\d+/.exec(reported)?.[0] ?? reported, '--peer');
  const first = options.seed ?? randomInt(1, 1e9);
  console.log(`seeds ${first} to ${first + options.sequences - 1}`);
  const sequences = await generate(minor, first, options.sequences, new RegExp(options.scenarios));
  const verdicts = new Map<number, readonly Verdict[]>();
  const differing = () => sequences.filter(({ seed }) => verdicts.get(seed)?.some(differs));

  async function compare(peer: Cluster, some: readonly Sequence[], attempt: number): Promise<void> {
    const epoch = Date.now();
    const games = some.map((sequence) => ({ sequence, namespace: `s${sequence.seed}x${attempt}`, epoch }));
    const played = await playAll(peer, games);
    const recordings = games.map((game, i) => ({ ...game, minor, outcomes: [], dump: undefined, ...played[i] }));
    for (const [seed, both] of Map.groupBy(await replay(recordings), ({ recording }) => recording.sequence.seed))
      verdicts.set(seed, both);
    // An interrupted run can still be replayed.
    if (options.record) writeRecordings(options.record, recordingsOf([...verdicts.values()].flat()));
  }

  for (let done = 0; done < sequences.length; done += BATCH) {
    await using peer = await startPeer(directory);
    await compare(peer, sequences.slice(done, done + BATCH), 0);
    console.log(
      `${verdicts.size} sequences played after ${Math.round(process.uptime())} s; ${differing().length} differ`,
    );
  }
  if (options.reruns > 0 && differing().length > 0) {
    await using peer = await startPeer(directory);
    for (let attempt = 1; attempt <= options.reruns && differing().length > 0; attempt++) {
      const [again, before] = [differing(), new Map(verdicts)];
      // Most differences that load caused go away in the small group, which takes no longer than one sequence.
      for (const some of attempt === 1 ? [again] : again.map((one) => [one])) await compare(peer, some, attempt);
      console.log(`rerun ${attempt} of ${again.length} sequences: ${differing().length} still differ`);
      for (const sequence of again.filter((one) => !differing().includes(one))) {
        const verdict = before.get(sequence.seed)?.find(differs);
        if (verdict) console.log(`did not repeat: ${describe(verdict)}`);
      }
    }
  }
  return [...verdicts.values()].flat();
}

function compareWithRecording(file: string): Promise<Verdict[]> {
  const { seed: first = 0, sequences } = options;
  const isInRange = ({ seed }: Sequence) => options.seed === undefined || (seed >= first && seed < first + sequences);
  return replay(readRecordings(file).filter(({ sequence }) => isWanted(sequence) && isInRange(sequence)));
}

function summarize(verdicts: readonly Verdict[], recordings: readonly Recording[]): void {
  const failed = verdicts.filter(differs);
  for (const [signature, alike] of Map.groupBy(failed, signatureOf)) {
    console.log(
      `\n${alike.length} × ${signature} (${alike.slice(0, 8).map(({ recording }) => recording.sequence.seed)})`,
    );
    for (const verdict of options.full ? alike : alike.slice(0, 1)) console.log(describe(verdict, options.full));
  }
  console.log();
  const reasons = verdicts.flatMap(({ known }) => [...known]);
  for (const [reason, times] of Map.groupBy(reasons, String)) console.log(`known, ${times.length} ×: ${reason}`);
  const unused = Object.entries(rules).flatMap(([name, { reason }]) => (reasons.includes(reason) ? [] : name));
  console.log(`rules that were not needed: ${unused.join(', ') || 'none'}`);
  const rounds = verdicts.reduce((sum, { compared }) => sum + compared, 0);
  const takeovers = verdicts.length - recordings.length;
  console.log(
    `${recordings.length} sequences and ${takeovers} takeovers: ${rounds} rounds alike, ${failed.length} unexplained`,
  );
}

const verdicts = await (options.replay
  ? compareWithRecording(options.replay)
  : compareWithPeer(options.peer ?? command.error('Give --peer or --replay.')));
const recordings = recordingsOf(verdicts);
if (recordings.length === 0) command.error('No sequence matches --scenarios and --seed.');
if (options.record) writeRecordings(options.record, recordings);
summarize(verdicts, recordings);
process.exitCode = verdicts.some(differs) ? 1 : 0;
