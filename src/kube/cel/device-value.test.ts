import { expect, test } from 'vitest';
import type { Device } from '../api/resource/v1.gen.ts';
import { beginDeviceMatch } from './device-value.ts';
import { compileDeviceSelector } from './devices.ts';
import { CelError } from './values/values.ts';

const gpu: Device = {
  name: 'gpu-0',
  attributes: {
    model: { string: 'A100' },
    'other.example.com/model': { string: 'B' },
    cores: { int: 64 },
    ecc: { bool: true },
    driverVersion: { version: '1.20.3' },
  },
  capacity: { memory: { value: '40Gi' } },
};

function select(expression: string, device = gpu): boolean | string {
  const compiled = compileDeviceSelector(expression);
  if (!('program' in compiled)) throw new Error(JSON.stringify(compiled));
  const result = beginDeviceMatch(compiled.program, 'gpu.example.com', device)(Infinity);
  return result instanceof CelError ? result.message : (result ?? 'paused');
}

test.each([
  ['device.driver == "gpu.example.com"', true],
  ['device.attributes["gpu.example.com"].model == "A100"', true],
  ['device.attributes["other.example.com"].model == "A100"', false],
  ['device.attributes["gpu.example.com"].ecc', true],
  ['device.attributes["gpu.example.com"].cores >= 64', true],
  ['device.attributes["gpu.example.com"].driverVersion.isGreaterThan(semver("1.3.0"))', true],
  ['semver("1.0.9007199254740993").isGreaterThan(semver("1.0.9007199254740992"))', true],
  ['isSemver("18446744073709551615.0.0")', true],
  ['isSemver("18446744073709551616.0.0")', false],
  ['isSemver("1.02.3") || isSemver("1..3") || isSemver("1.x.3")', false],
  ['semver("1.0.0-rc.2").isLessThan(semver("1.0.0-rc.10"))', true],
  ['semver("1.0.0-rc.1").isLessThan(semver("1.0.0"))', true],
  ['device.capacity["gpu.example.com"].memory.isLessThan(quantity("40960Mi"))', false],
  ['device.capacity["gpu.example.com"].memory.compareTo(quantity("40960Mi")) == 0', true],
  ['cel.bind(own, device.attributes["gpu.example.com"], own.ecc && own.cores == 64)', true],
  ['device.allowMultipleAllocations', false],
  ['"gpu.example.com" in device.attributes', true],
  ['"none.example.com" in device.attributes', false],
  ['has(device.attributes["none.example.com"].model)', false],
  ['"model" in device.attributes["none.example.com"]', false],
])('%s is %s', (expression, expected) => {
  expect(select(expression)).toBe(expected);
});

test('a missing attribute is an error, whether or not its domain exists', () => {
  expect(select('device.attributes["none.example.com"].model == "A100"')).toBe('no such key: model');
  expect(select('device.attributes["gpu.example.com"].size > 3')).toBe('no such key: size');
});

test('a non-boolean result is an error', () => {
  expect(select('device.attributes["gpu.example.com"].model')).toBe(
    'CEL result of type string could not be converted to bool: A100',
  );
});

const repeated = (count: number, make: (i: number) => string) => Array.from({ length: count }, (_, i) => make(i));

test.each([
  `[1]${'.map(x, {x: x})'.repeat(40)}.size() > 0`,
  `cel.bind(a, 1, ${'cel.bind(a, {a: a}, '.repeat(40)}a && a${')'.repeat(41)}`,
])('rejects a selector whose types double at each step', (expression) => {
  expect(compileDeviceSelector(expression)).toEqual({ problem: expect.stringContaining('too large to check') });
});

test.each([
  `${'['.repeat(100)}1${']'.repeat(100)}.size() > 0`,
  repeated(500, (i) => `${i} < 2`).join(' || '),
  repeated(100, (i) => `device.driver.matches('^gpu-${i}[a-z]{1,20}$')`).join(' || '),
])('a long or deeply nested selector compiles', (expression) => {
  expect(compileDeviceSelector(expression)).toHaveProperty('program');
});

test.each([
  repeated(11, (i) => `device.driver.matches('a{999}${i}')`).join(' || '),
  `device.driver.find(r'(?i)${'[B-\\x{1e942}]'.repeat(6)}') == ''`,
])("limits the total size of a selector's regular expressions", (expression) => {
  expect(compileDeviceSelector(expression)).toEqual({ problem: expect.stringContaining('more than 10000 elements') });
});

test('regular expressions that a selector computes are limited too', () => {
  const selector = compileDeviceSelector(`[${repeated(11, (i) => `'${i}'`)}].exists(s, 'b'.matches('a{999}' + s))`);
  const answer = 'program' in selector ? beginDeviceMatch(selector.program, 'example.com', gpu)(Infinity) : selector;
  expect(answer).toMatchObject({ message: expect.stringContaining('more than 10000 elements') });
});

test('a large regular expression is not matched against long text', () => {
  expect(select(`'${'ab'.repeat(30)}'.matches('(.?){1000}[cd]')`)).toBe(false);
  expect(select(`'${'ab'.repeat(4000)}'.matches('(.?){1000}[cd]')`)).toContain('on less text');
});

test('an evaluation that runs out of time continues with the next call', () => {
  const selector = compileDeviceSelector(`[${repeated(100, String)}].all(i, i < 100)`);
  if (!('program' in selector)) throw new Error('not compiled');
  const match = beginDeviceMatch(selector.program, 'example.com', gpu);
  const answers = [match(-1)];
  while (answers.at(-1) === undefined) answers.push(match(-1));
  expect(answers.length).toBeGreaterThan(10);
  expect(answers.at(-1)).toBe(true);
});

test('the cache of selectors counts the memory of their types', () => {
  const nested = (i: number) => `${'['.repeat(100)}${i}${']'.repeat(100)}.size() > 0`;
  const first = compileDeviceSelector(nested(0));
  expect(compileDeviceSelector(nested(0))).toBe(first);
  for (let i = 1; i < 20; i++) compileDeviceSelector(nested(i));
  expect(compileDeviceSelector(nested(0))).not.toBe(first);
});
