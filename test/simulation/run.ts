// Runs seeds of the simulator, or replays one. See docs/internals/simulator.md.
import { parseArgs } from 'node:util';
import { explainFailure, report } from '../../src/simulation/explain.ts';
import { parseReplay } from '../../src/simulation/replay.ts';
import { runSeed } from '../../src/simulation/run.ts';
import { skiffScenario } from './scenario.ts';

const { values } = parseArgs({
  options: {
    first: { type: 'string', default: '1' },
    seeds: { type: 'string', default: '100' },
    replay: { type: 'string' },
    'keep-going': { type: 'boolean', default: false },
  },
});
const command = (replay: string) => `npm run simulator -- --replay ${replay}`;

async function replay(text: string): Promise<boolean> {
  const run = parseReplay(text);
  const result = await runSeed(skiffScenario, { ...run, trace: console.log });
  if (result.violation) console.log(report(run, result, command));
  return !result.violation;
}

/** Stops at the first failure and shrinks it. With --keep-going it prints a line for each instead. */
async function search(first: number, count: number): Promise<boolean> {
  if (![first, count].every((value) => Number.isSafeInteger(value) && value > 0))
    throw new RangeError('--first and --seeds must be positive integers');
  let [failures, writes] = [0, 0];
  for (let seed = first; seed < first + count; seed++) {
    const result = await runSeed(skiffScenario, { seed }).catch((cause: unknown) => {
      throw new Error(`the scenario of seed ${seed} failed`, { cause });
    });
    writes += result.writes;
    if (seed % 100 === 0) console.error(`reached seed ${seed}`);
    if (!result.violation) continue;
    failures++;
    if (!values['keep-going']) {
      console.log(await explainFailure(skiffScenario, seed, result, command));
      return false;
    }
    console.log(`${seed} ${result.violation.invariant}: ${result.violation.message}`);
  }
  const { user, system } = process.cpuUsage();
  const cpu = Math.round((user + system) / 1e6);
  console.log(`Seeds ${first} to ${first + count - 1}: ${failures} failed; ${writes} writes, ${cpu} s of CPU`);
  return failures === 0;
}

const passed = await (values.replay ? replay(values.replay) : search(Number(values.first), Number(values.seeds)));
process.exitCode = passed ? 0 : 1;
