import { expect, test, vi } from 'vitest';
import { FakeClock } from './clock.ts';
import { RECLAIM_INTERVAL_MS, startMemoryReclaimer } from './memory-reclaimer.ts';
import { processMemory } from './process-memory.ts';

/** Returns a function that runs one interval, and resolves with what the reclaimer did. */
function setUp(collectionMs = 10) {
  const clock = new FakeClock();
  const calls: string[] = [];
  let bytes = 50e6;
  let cpu = 0;
  const memory = {
    residentBytes: () => bytes,
    allocatedBytes: () => bytes,
    cpuMs: () => cpu,
    trim: () => void calls.push('trim'),
    collectGarbage() {
      calls.push('gc');
      cpu += collectionMs;
    },
  };
  startMemoryReclaimer(memory, clock);
  return async (cpuMs: number, megabytes: number) => {
    cpu += cpuMs;
    bytes = megabytes * 1e6;
    await clock.advance(RECLAIM_INTERVAL_MS);
    return calls.splice(0).join();
  };
}

test('collects and trims once after a burst, not during it', async () => {
  const run = setUp();
  expect([await run(9000, 500), await run(0, 500), await run(0, 500), await run(0, 500)]).toEqual([
    '',
    'gc',
    'trim',
    '',
  ]);
});

test('leaves a process alone that has not grown', async () => {
  const run = setUp();
  expect([await run(9000, 60), await run(0, 60)]).toEqual(['', '']);
});

test('trims a busy process whose heap has shrunk', async () => {
  const run = setUp();
  expect([await run(9000, 500), await run(9000, 100)]).toEqual(['', 'trim']);
});

test('an expensive collection is not repeated soon', async () => {
  const run = setUp(1000);
  expect([await run(900, 500), await run(900, 500), await run(900, 500)]).toEqual(['gc', 'trim', '']);
});

test.runIf(process.platform === 'linux')('malloc_trim can be called', () => {
  const info = vi.fn();
  processMemory({ info }).trim();
  expect(info).not.toHaveBeenCalled();
});
