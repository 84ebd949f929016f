import { expect, it } from 'vitest';
import { ContainerConfigError } from '../env/types.ts';
import { expandSubPath } from './sub-path-expr.ts';

const env = new Map(Object.entries({ EMPTY: '', DOT: '.', SLASH: '/', DIR: 'a/' }));

it.each([
  ['$(EMPTY)', 'missing value for EMPTY'],
  ['logs/$(EMPTY)', 'missing value for EMPTY'],
  ['$(NO)$(DIR)$(EMPTY)', 'missing value for EMPTY, NO'],
])('refuses %s', (expression, message) => {
  expect(() => expandSubPath(expression, env)).toThrow(new ContainerConfigError(message));
});

it.each([
  ['$(DIR)', 'a/'],
  ['$$(EMPTY)', '$(EMPTY)'],
  ['.', '.'],
  ['.$(SLASH)$(DOT)', './.'],
])('expands %s', (expression, path) => {
  expect(expandSubPath(expression, env)).toBe(path);
});
