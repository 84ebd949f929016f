import { expect, onTestFinished, test } from 'vitest';
import { FakeClock } from '../async/clock.ts';
import { addTransferHeadroom, checkHeapPeriodically, reportWrite, startHeapTuner } from './heap-tuner.ts';

/** Returns a function that writes with these sizes in MB, and returns what the tuner did. */
function setUp(isWarm = true, hasMaglev = true) {
  const calls: string[] = [];
  const sizes = { young: 2, heap: 30, unaccounted: 50 };
  const { stop } = startHeapTuner({
    hasMaglev,
    youngBytes: () => sizes.young * 1e6,
    heapUsedBytes: () => sizes.heap * 1e6,
    allocatedBytes: () => sizes.heap * 1e6,
    residentBytes: () => (sizes.heap + sizes.unaccounted) * 1e6,
    trim: () => void calls.push('trim'),
    deprioritizeHelperThreads: () => void calls.push('nice'),
    setFlag: (flag) => void calls.push(flag),
  });
  onTestFinished(stop);
  const write = (now: Partial<typeof sizes>, replaces = false) => {
    Object.assign(sizes, now);
    reportWrite(10e6, replaces);
    return calls.splice(0);
  };
  if (isWarm) write({});
  return write;
}

test('turns off parallel scavenging and delays TurboFan at the first writes only', () => {
  const write = setUp(false);
  expect([write({}), write({})]).toEqual([['--no-parallel-scavenge', '--invocation-count-for-turbofan=60000'], []]);
});

test('leaves TurboFan alone where it is the only optimizing compiler', () => {
  expect(setUp(false, false)({})).toEqual(['--no-parallel-scavenge']);
});

test('stops the growth of the young generation, and allows it again once that has shrunk', () => {
  const write = setUp();
  expect([16, 32, 32, 2].map((young) => write({ young }))).toEqual([
    [],
    ['--semi-space-growth-factor=1'],
    [],
    ['--semi-space-growth-factor=2'],
  ]);
});

test('gives a small heap room during a transfer, until the next check', () => {
  const [write, flags] = [setUp(), [] as string[]];
  write({}, true);
  for (const mib of [32, 200])
    addTransferHeadroom({ heapUsedBytes: () => mib * 2 ** 20, setFlag: (flag) => flags.push(flag) });
  expect(flags).toEqual(['--heap-growing-percent=200']);
  expect([write({}, true), write({}, true)]).toEqual([['--heap-growing-percent=40'], []]);
});

test('collects earlier once objects are replaced', () => {
  const write = setUp();
  expect([false, true, true].map((replaces) => write({}, replaces))).toEqual([[], ['--heap-growing-percent=40'], []]);
});

test('makes collections proportional to a large heap, once', () => {
  const write = setUp();
  expect([100, 300, 400].map((heap) => write({ heap }))).toEqual([
    [],
    ['--external-memory-accounted-in-global-limit', 'nice', '--heap-growing-percent=40'],
    [],
  ]);
});

test('trims when freed memory piles up, and not again if that did not help', () => {
  const write = setUp();
  expect([60, 90, 90].map((unaccounted) => write({ unaccounted }))).toEqual([[], ['trim'], []]);
});

test('tunes a process that reports no writes', async () => {
  const flags: string[] = [];
  let youngBytes = 2e6;
  const size = () => 30e6;
  const sizes = { youngBytes: () => youngBytes, heapUsedBytes: size, allocatedBytes: size, residentBytes: size };
  onTestFinished(
    startHeapTuner({
      ...sizes,
      hasMaglev: false,
      trim() {},
      deprioritizeHelperThreads() {},
      setFlag: (flag) => flags.push(flag),
    }).stop,
  );
  const clock = new FakeClock();
  checkHeapPeriodically(clock);
  await clock.advance(10_000);
  expect(flags.splice(0)).toEqual(['--no-parallel-scavenge', '--heap-growing-percent=40']);
  youngBytes = 32e6;
  await clock.advance(10_000);
  expect(flags).toEqual(['--semi-space-growth-factor=1']);
});
