// npm run scheduler-differential -- --peer DIR: see README.md. Exits 1 if a difference is unexplained.

import { execFileSync } from 'node:child_process';
import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Command, InvalidArgumentError } from 'commander';
import { ApiError } from '../../src/kube/api/machinery/errors.ts';
import { messageOf } from '../../src/lib/errors/message-of.ts';
import { Chance } from '../fuzz/chance.ts';
import { type Profile, profilesOf } from './generate/profiles.ts';
import type { IsValid } from './generate/random-fields.ts';
import { sequenceOf } from './generate/sequence.ts';
import { type AnsweredStep, Judge, type Recording, readRecordings } from './judge.ts';
import { PEER_MINOR } from './known.ts';
import { Peer } from './peer.ts';
import { Report } from './report.ts';
import { Skiff } from './skiff.ts';

/** A peer spends most of a step waiting for its other processes, so several run at once. */
const PEERS = 4;

function count(text: string): number {
  if (!/^\d+$/.test(text)) throw new InvalidArgumentError('Give a whole number.');
  return Number(text);
}

const command = new Command('npm run scheduler-differential --')
  .option('--peer <dir>', 'directory with kube-scheduler, kube-apiserver and etcd')
  .option('--pods <count>', 'pods to generate', count, 2000)
  .option('--seed <number>', 'default: random', count)
  .option(
    '--out <dir>',
    'directory for the findings (default: skiff-scheduler-differential-SEED in the temporary directory)',
  )
  .option('--record <file>', 'append each sequence without an unexplained difference to this file')
  .option('--replay <file...>', 'run Skiff against the recorded answers in these files, without the peer')
  .parse();
const options = command.opts<{
  peer?: string;
  pods: number;
  seed?: number;
  out?: string;
  record?: string;
  replay?: string[];
}>();
const report = new Report();
let isInterrupted = false;
for (const signal of ['SIGINT', 'SIGTERM']) {
  process.on(signal, () => {
    isInterrupted = true;
  });
}

async function replay({ seed, profile, steps }: Recording): Promise<void> {
  await using skiff = await Skiff.start(profile);
  const judge = new Judge(skiff);
  for (const [index, step] of steps.entries()) {
    const verdict = await judge.check(step);
    report.add(`sequence ${seed}, step ${index}`, step, verdict);
    if (verdict.hasDiverged) return;
  }
}

/** Generates the steps from the peer's state, and adds them to `steps` with its answers. False after a difference. */
async function explore(peer: Peer, seed: number, profile: Profile, steps: AnsweredStep[]): Promise<boolean> {
  let isAlike = true;
  await using skiff = await Skiff.start(profile);
  const judge = new Judge(skiff);
  // The peer drops the fields of later versions, which Skiff validates.
  const isValid: IsValid = async (pod) => (await skiff.mirror.accepts(pod)) && peer.mirror.accepts(pod);
  for await (const step of sequenceOf(new Chance(seed), peer.mirror, profile.schedulerName, isValid)) {
    if (isInterrupted) break;
    const answer = await peer.step(step).catch((error: unknown) => {
      if (!(error instanceof ApiError) || error.code !== 422) throw error;
      report.refuse(step, error.message);
    });
    if (!answer) continue;
    const { decisions, facts, asleep } = answer;
    const answered = {
      ...step,
      asleep,
      ...(decisions.length > 0 && { decisions }),
      ...(Object.keys(facts).length > 0 && { facts }),
    };
    steps.push(answered);
    const verdict = await judge.check(answered);
    report.add(`sequence ${seed}, step ${steps.length - 1}`, answered, verdict);
    isAlike &&= verdict.unexplained.length === 0;
    if (verdict.hasDiverged) break;
  }
  return isAlike;
}

async function run(directory: string): Promise<void> {
  const version = execFileSync(join(directory, 'kube-scheduler'), ['--version'], { encoding: 'utf8' }).trim();
  if (!version.includes(`v1.${PEER_MINOR}.`))
    command.error(`--peer has ${version}, but known.ts describes 1.${PEER_MINOR}.`);
  const seed = options.seed ?? Math.floor(Math.random() * 2 ** 32);
  console.log(`seed ${seed}, ${version}`);
  const chance = new Chance(seed);
  const profiles = profilesOf(chance);
  const out = options.out ?? join(tmpdir(), `skiff-scheduler-differential-${seed}`);
  // Each of the peers' processes is killed on exit.
  process.setMaxListeners(4 * PEERS);
  const lane = async () => {
    await using peer = await Peer.start(directory, profiles);
    while (report.pods < options.pods && !isInterrupted) {
      const profile = chance.oneIn(2) ? profiles[0] : chance.pick(profiles);
      await runSequence(peer, chance.below(2 ** 31), profile, out);
      await peer.reset();
    }
  };
  const lanes = Array.from({ length: Math.min(PEERS, Math.ceil(options.pods / 100)) }, lane);
  await Promise.all(lanes.map((one) => one.catch((error) => report.fail(`a peer failed: ${messageOf(error)}`))));
}

async function runSequence(peer: Peer, seed: number, profile: Profile, out: string): Promise<void> {
  const steps: AnsweredStep[] = [];
  const isAlike = await explore(peer, seed, profile, steps).catch((error) =>
    report.fail(`sequence ${seed} ended early: ${messageOf(error)}`),
  );
  const line = `${JSON.stringify({ seed, profile, steps })}\n`;
  if (isAlike) {
    if (options.record) appendFileSync(options.record, line);
    return;
  }
  mkdirSync(out, { recursive: true });
  const file = join(out, `${seed}.jsonl`);
  writeFileSync(file, line);
  writeFileSync(join(out, `${seed}.log`), peer.log);
  console.log(`  npm run scheduler-differential -- --replay ${file}\n`);
}

if (options.replay) for (const recording of options.replay.flatMap(readRecordings)) await replay(recording);
else if (options.peer) await run(options.peer);
else command.error('Give --peer DIR, or --replay FILE.');
report.print();
process.exitCode = report.failures > 0 || isInterrupted ? 1 : 0;
