import { Command } from 'commander';
import { expect, test } from 'vitest';
import { parseOptions } from './options.ts';

const parse = (...args: string[]) =>
  parseOptions(args, new Command().exitOverride().configureOutput({ writeErr() {} }));

test('reads a range of seeds, or a replay', () => {
  expect(parse('--first', '7', '--keep-going')).toEqual({ first: 7, seeds: 100, keepGoing: true });
  expect(parse('--replay', '34:2,3').replay).toEqual({ seed: 34, steps: [2, 3] });
});

test.for([
  [['--replay', ''], 'expected a seed such as 12'],
  [['--replay', '3', '--seeds', '5'], 'cannot be used with'],
  [['--seeds', '0'], 'positive whole number'],
  [['34'], 'too many arguments'],
] as const)('refuses %j', ([args, message]) => {
  expect(() => parse(...args)).toThrow(message);
});
