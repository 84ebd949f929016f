// npm run proxy-differential -- --peer DIR: see README.md. Exits 1 if a difference is unexplained.

import { randomInt } from 'node:crypto';
import { join } from 'node:path';
import { Command, InvalidArgumentError } from 'commander';
import { describe, play, type Recording, type Verdict } from './compare.ts';
import { generateRounds } from './probes.ts';
import { readRecordings, writeRecordings } from './recording.ts';
import { Side } from './side.ts';

const upTo = (most: number) => (text: string) => {
  if (!/^\d+$/.test(text) || Number(text) > most) throw new InvalidArgumentError(`Give a whole number up to ${most}.`);
  return Number(text);
};

const command = new Command('npm run proxy-differential --')
  .option('--peer <dir>', 'directory with kube-proxy')
  .option('--sequences <count>', 'how many seeds to play', upTo(1e6), 10)
  .option('--services <count>', 'how many Services a sequence has', upTo(99), 40)
  .option('--seed <number>', 'the first seed (default: random)', upTo(2 ** 31))
  .option('--record <file>', "save the sequences with the peer's outcomes")
  .option('--replay <file>', 'compare with a recording instead of a peer')
  .option('--full', 'print every difference, with its objects', false)
  .parse();
const options = command.opts<{
  peer?: string;
  sequences: number;
  services: number;
  seed?: number;
  record?: string;
  replay?: string;
  full: boolean;
}>();
if (!options.peer === !options.replay) command.error('Give --peer or --replay.');

function sequences(): Recording[] {
  const first = options.seed ?? randomInt(1, 1e9);
  const seeds = Array.from({ length: options.sequences }, (_, i) => first + i);
  if (options.replay)
    return readRecordings(options.replay).filter(({ seed }) => options.seed === undefined || seeds.includes(seed));
  return seeds.map((seed) => ({ seed, rounds: generateRounds(seed, options.services), outcomes: [] }));
}

// The namespaces outlive this process, so a signal ends the run after the current sequence.
let isInterrupted = false;
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => (isInterrupted = true));

const verdicts: Verdict[] = [];
{
  const all = sequences();
  if (all.length === 0) command.error('No sequence matches --seed.');
  await using skiff = await Side.start();
  await using peer = options.peer ? await Side.start(join(options.peer, 'kube-proxy')) : undefined;
  for (const sequence of all) {
    if (isInterrupted) break;
    if (verdicts.length > 0) await Promise.all([skiff.reset(), peer?.reset()]);
    const verdict = await play(skiff, sequence, peer);
    verdicts.push(verdict);
    console.log(`seed ${sequence.seed}: ${verdict.compared} probes, ${verdict.unexplained.length} unexplained`);
    if (options.record)
      writeRecordings(
        options.record,
        verdicts.map(({ recording }) => recording),
      );
  }
}

const unexplained = verdicts.flatMap((verdict) => verdict.unexplained);
for (const [signature, alike] of Map.groupBy(
  unexplained,
  ({ probe }) => `${probe.kind} from ${probe.from} to ${probe.via}`,
)) {
  console.log(`\n${alike.length} × ${signature}`);
  for (const difference of options.full ? alike : alike.slice(0, 3)) console.log(describe(difference, options.full));
}
console.log();
for (const [reason, times] of Map.groupBy(
  verdicts.flatMap(({ known }) => known),
  String,
))
  console.log(`known, ${times.length} ×: ${reason}`);
const sum = (key: 'compared' | 'repeated') => verdicts.reduce((total, verdict) => total + verdict[key], 0);
console.log(
  `${verdicts.length} sequences: ${sum('compared')} probes, ${sum('repeated')} alike only when repeated, ${unexplained.length} unexplained`,
);
process.exitCode = unexplained.length > 0 || isInterrupted ? 1 : 0;
