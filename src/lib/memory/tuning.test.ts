import { expect, test, vi } from 'vitest';
import { silent } from '../log.ts';
import { processMemory, type SystemCalls } from './process-memory.ts';
import type { Tuning } from './tuning.ts';
import { disabledTunings } from './tuning.ts';

test('reads a list of tunings, or all', () => {
  expect([...disabledTunings('')]).toEqual([]);
  expect([...disabledTunings('madvise, v8-flags')]).toEqual(['v8-flags', 'madvise']);
  expect(disabledTunings('all').size).toBe(6);
});

test.each(['1', 'all,trim', 'madvise,'])('refuses %j and lists the names', (value) => {
  expect(() => disabledTunings(value)).toThrow(/is not a tuning\. Set it to "all", or .* v8-flags, /);
});

test.each<[Tuning, string[]]>([
  ['madvise', []],
  ['v8-flags', ['setFlag']],
  ['thread-priority', ['deprioritizeHelperThreads']],
  ['forced-gc', ['collectGarbage', 'compactHeap']],
  ['malloc-trim', ['loadMallocTrim']],
])('disabling %s omits the calls %j', (tuning, omitted) => {
  const calls = {
    setFlag: vi.fn(),
    deprioritizeHelperThreads: vi.fn(),
    collectGarbage: vi.fn(),
    compactHeap: vi.fn(),
    loadMallocTrim: vi.fn(() => () => {}),
  } satisfies SystemCalls;
  const memory = processMemory(silent, new Set([tuning]), calls);
  memory.setFlag('--flag');
  memory.deprioritizeHelperThreads();
  memory.collectGarbage();
  memory.compactHeap();
  memory.trim();
  expect(Object.entries(calls).flatMap(([name, call]) => (call.mock.calls.length === 0 ? name : []))).toEqual(omitted);
});
