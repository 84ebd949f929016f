// The parts of make test-release.

import { globSync } from 'node:fs';
import { basename, matchesGlob } from 'node:path';
import { projects } from '../vitest.config.ts';
import { commandOf, harnesses } from './test-harnesses.ts';
import { gate, needingInputs } from './test-release-gate.ts';
import { root } from './test-run.ts';

export interface Part {
  /** Such as `fuzz` or `long:compose`. */
  readonly name: string;
  readonly command: readonly [string, ...string[]];
  /** It would disturb other parts, or they would disturb it. */
  readonly runsAlone: boolean;
}

const suite = (...args: string[]): Part['command'] => [process.execPath, 'scripts/test.ts', ...args];

/** These overload the machine themselves, by as much as their deadlines allow. */
const OVERLOADING = [
  'test/long/overloaded.long.test.ts',
  'test/long/rolling-updates.long.test.ts',
  'test/long/tenant-memory.long.test.ts',
  'node-differential',
];

/** It waits for unmounts on the machine itself. A test host that starts meanwhile would keep copies of those mounts. */
const UNMOUNTING = 'test/long/sized-images.long.test.ts';

/** Each file is a part, because these suites take hours. */
function filesOf(project: string): Part[] {
  return globSync(projects[project]?.include ?? [], { cwd: root })
    .map((file) => ({
      name: `${project}:${basename(file).replace(/\..*/, '')}`,
      command: suite(project, file),
      runsAlone: OVERLOADING.includes(file) || file === UNMOUNTING,
    }))
    .sort((a, b) => a.name.localeCompare(b.name));
}

function allParts(seed: string, peer: string): Part[] {
  return [
    // CI runs these too. Here their property and fault tests draw other cases, and a skip is a failure.
    ...['reference', 'unit', 'integration', 'e2e'].map((name) => ({ name, command: suite(name), runsAlone: true })),
    ...filesOf('long'),
    ...filesOf('vm'),
    ...Object.entries(harnesses).map(([name, harness]) => ({
      name,
      command: commandOf(harness, harness.releaseArgs(seed, peer)),
      runsAlone: OVERLOADING.includes(name),
    })),
    { name: 'soak', command: commandOf(harnesses['node-stress'], ['--soak', '--seed', seed]), runsAlone: false },
    { name: 'bench', command: [process.execPath, 'bench/release.ts'], runsAlone: true },
  ];
}

const GATE = Object.values(gate).flat();

/** Shard N of M of the parts outside the gate that need no input. Neighbours, which are often alike in length, get different shards. */
function shardOf(all: readonly Part[], arg: string): Part[] {
  const [, shard, count] = /^nightly:(\d+)\/(\d+)$/.exec(arg) ?? [];
  return all
    .filter(({ name }) => !GATE.includes(name) && !needingInputs.includes(name))
    .filter((_, i) => i % Number(count) === Number(shard) - 1);
}

/** Each argument is a part, a suite such as `long`, a pattern such as `long:compose*`, or `nightly:N/M`. None selects the gate. Throws on bad input. */
export function releaseParts(args: readonly string[], seed: string, peer: string): Part[] {
  if (!/^[1-9]\d{0,8}$/.test(seed)) throw new Error(`SEED must be a whole number from 1 to 999999999, not "${seed}".`);
  const all = allParts(seed, peer);
  const selected = (args.length > 0 ? args : GATE).flatMap((arg) => {
    const matches = arg.startsWith('nightly:')
      ? shardOf(all, arg)
      : all.filter(({ name }) => matchesGlob(name, arg) || name.startsWith(`${arg}:`));
    if (matches.length > 0) return matches;
    const names = [...new Set(all.map(({ name }) => name.replace(/:.*/, '')))].join(', ');
    throw new Error(
      `No part matches "${arg}". The parts are ${names}. A file of long or vm is named as in long:compose, and a shard as in nightly:1/16.`,
    );
  });
  return [...new Set(selected)];
}
