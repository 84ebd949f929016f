import { expect, test, vi } from 'vitest';
import { FakeClock } from '../../../../lib/async/clock.ts';
import { MemoryBudget } from '../../../../lib/memory/memory-budget.ts';
import { decodeYamlBody, readYaml, readYamlStrictly } from './yaml-body.ts';

test('parses short YAML, JSON and flow collections, and reports syntax errors', async () => {
  expect(await readYaml('a: [b, 1]\nc: yes')).toEqual({ a: ['b', 1], c: true });
  expect(await readYaml('{"a": "yes", "b": [1]}')).toEqual({ a: 'yes', b: [1] });
  expect(await readYaml('{a: b}')).toEqual({ a: 'b' });
  await expect(readYaml('a: [')).rejects.toThrow('error converting YAML to JSON');
});

test('a megabyte of JSON bypasses the YAML parser', async () => {
  const parse = vi.spyOn(JSON, 'parse');
  const value = { data: Object.fromEntries(Array.from({ length: 50_000 }, (_, i) => [`key-${i}`, `${i}`])) };
  expect(await readYaml(JSON.stringify(value, null, 1))).toEqual(value);
  // The YAML worker returns compact JSON.
  expect(parse).toHaveBeenCalledWith(expect.stringContaining('\n'));
  parse.mockRestore();
});

test('long texts are parsed off the event loop', async () => {
  const text = Array.from({ length: 20_000 }, (_, i) => `key-${i}: "${i}"`).join('\n');
  let turns = 0;
  const timer = setInterval(() => turns++, 1);
  const value = await readYaml(text);
  clearInterval(timer);
  expect(Object.keys(value as object)).toHaveLength(20_000);
  expect(turns).toBeGreaterThan(0);
});

test.each([
  ['flow sequences', '['.repeat(60_000)],
  ['flow mappings', '{a: '.repeat(20_000)],
  ['block sequences', `${'- '.repeat(30_000)}x`],
  ['JSON', `${'['.repeat(60_000)}${']'.repeat(60_000)}`],
  ['JSON objects', `${'{"a":'.repeat(3_000)}1${'}'.repeat(3_000)}`],
])('deeply nested %s are rejected', async (_, text) => {
  await expect(readYaml(text)).rejects.toThrow('error converting YAML to JSON');
});

test("a tenant's body passes the queue of another", async () => {
  const memory = new MemoryBudget({ bufferBytes: 2 ** 24, workBytes: 0 }, new FakeClock());
  const done: string[] = [];
  const read = async (name: string) => {
    await readYaml('a: "b"\n'.repeat(4_000), memory.open({ name, isPrivileged: false }));
    done.push(name);
  };
  await Promise.all([...'aaaab'].map(read));
  expect(done.indexOf('b')).toBeLessThanOrEqual(2);
});

test('reports duplicate keys by line', async () => {
  expect(await readYamlStrictly('a: 1\nb:\n  c: 1\n  c: 2\na: 3\n')).toEqual({
    value: { a: 3, b: { c: 2 } },
    repeated: ['line 4: key "c" already set in map', 'line 5: key "a" already set in map'],
  });
  expect((await readYamlStrictly('{"a":1,"a":2}')).repeated).toEqual(['line 1: key "a" already set in map']);
  expect((await readYamlStrictly('{"a":1,"b":{"a":2}}')).repeated).toEqual([]);
});

test('a body may be UTF-16, and invalid bytes are rejected', () => {
  expect(decodeYamlBody(Buffer.from('\ufeffa: é', 'utf16le'))).toBe('a: é');
  expect(() => decodeYamlBody(Buffer.from('a: é', 'latin1'))).toThrow('invalid UTF-8');
});
