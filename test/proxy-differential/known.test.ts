import { expect, test } from 'vitest';
import { knownReason } from './known.ts';
import { generateRounds } from './probes.ts';

test.for([
  [671239, 2, 38, 'return', 'refused dropped', 'refused stays', /^An unused address/],
  [671239, 2, 38, 'return', 'refused dropped', 'refused moves', /^unexplained/],
  // a was ready but not serving, and b was both.
  [671231, 3, 39, 'return', 'a:7002 moves', 'a:7002 stays', /goes by `serving`/],
  [671231, 3, 39, 'return', 'a:7002 stays', 'a:7002 moves', /^unexplained/],
  [671231, 3, 39, 'return', 'b:7002 moves', 'b:7002 stays', /^unexplained/],
  // Round 2 renames the port.
  [671240, 2, 28, 'return', 'd:7001 stays', 'd:7001 moves', /between two writes/],
  [671240, 2, 28, 'return', 'd:7001 stays', 'd:7001 dropped', /^unexplained/],
  [671240, 3, 28, 'return', 'd:7001 stays', 'd:7001 moves', /^unexplained/],
  [671237, 0, 12, 'sticky', 'one endpoint', 'dropped', /by chance/],
  [671237, 0, 12, 'sticky', 'one endpoint', 'refused', /^unexplained/],
] as const)('seed %i, round %i, s%i, %s: "%s" and "%s"', ([seed, round, index, kind, peer, skiff, reason]) => {
  const rounds = generateRounds(seed, 40);
  const { state, probes } = rounds[round] ?? expect.unreachable();
  const probe =
    probes.find((one) => one.index === index && one.kind === kind && (kind === 'return' || one.from === 'remote')) ??
    expect.unreachable();
  const difference = { seed, round, probe, state, before: rounds[round - 1]?.state, peer: [peer], skiff: [skiff] };
  expect(knownReason(difference) ?? 'unexplained').toMatch(reason);
});
