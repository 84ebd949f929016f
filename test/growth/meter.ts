import { Session } from 'node:inspector/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { GCProfiler, getHeapStatistics } from 'node:v8';

/** What one request and its consequences cost. */
export interface Cost {
  /** Main-thread CPU milliseconds, or executed blocks, until the response. */
  readonly request: number;
  /** The same from the response until the process is idle: controllers, scheduler and add-ons. */
  readonly background: number;
  /** The longest CPU time without a turn of the event loop, in each of those phases. */
  readonly requestStall: number;
  readonly backgroundStall: number;
  /** The largest rise of the heap and its buffers, garbage included. */
  readonly megabytes: number;
}

export type Meter = (work: () => Promise<void>) => Promise<Cost>;

function cpuMs(): number {
  // Makes Linux update the thread's time, which otherwise advances in ticks of 4 ms.
  process.cpuUsage();
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1000;
}

/** Background work that goes on for longer, such as creating replicas, is not waited for. */
export const MAX_BACKGROUND_MS = 1500;
const IDLE_MS = 15;

/** Resolves once the event loop has waited for `idleMs` and done little meanwhile. A busy machine does not shorten it. */
export async function idle(idleMs = IDLE_MS): Promise<void> {
  const began = cpuMs();
  for (let busy = true; busy && cpuMs() - began < MAX_BACKGROUND_MS; ) {
    const before = cpuMs();
    const loop = performance.eventLoopUtilization();
    await sleep(idleMs);
    busy = cpuMs() - before > idleMs / 3 || performance.eventLoopUtilization(loop).idle < idleMs / 2;
  }
}

export const cpuMeter =
  (idleMs = IDLE_MS): Meter =>
  async (work) => {
    const began = cpuMs();
    let last = began;
    let stall = 0;
    const tick = (): number => {
      const now = cpuMs();
      stall = Math.max(stall, now - last);
      last = now;
      return now;
    };
    const timer = setInterval(tick, 2);
    const start = getHeapStatistics();
    const profiler = new GCProfiler();
    profiler.start();
    await work();
    const answered = tick();
    const requestStall = stall;
    stall = 0;
    await idle(idleMs);
    const background = tick() - answered;
    clearInterval(timer);
    const collections = profiler.stop().statistics.flatMap(({ beforeGC, afterGC }) => [beforeGC, afterGC]);
    const end = getHeapStatistics();
    const used = [
      start.used_heap_size + start.external_memory,
      ...collections.map(({ heapStatistics }) => heapStatistics.usedHeapSize + heapStatistics.externalMemory),
      end.used_heap_size + end.external_memory,
    ];
    return { request: answered - began, background, requestStall, backgroundStall: stall, megabytes: rise(used) / 1e6 };
  };

function rise(values: readonly number[]): number {
  let lowest = Number.POSITIVE_INFINITY;
  let most = 0;
  for (const value of values) {
    lowest = Math.min(lowest, value);
    most = Math.max(most, value - lowest);
  }
  return most;
}

/** Coverage does not see inside these, so a call counts as the elements that it may touch. */
const linearMethods = ['includes', 'indexOf', 'splice', 'unshift'] as const;

/** Counts the blocks that the request path executes. Call it before that code is loaded. */
export async function countingMeter(): Promise<Meter> {
  const session = new Session();
  session.connect();
  await session.post('Profiler.enable');
  await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true });
  let scanned = 0;
  for (const name of linearMethods) {
    const method = Array.prototype[name];
    Object.defineProperty(Array.prototype, name, {
      value(this: unknown[], ...args: unknown[]): unknown {
        const result: unknown = Reflect.apply(method, this, args);
        const found = name === 'indexOf' && typeof result === 'number' && result >= 0;
        scanned += found ? result - Number(args[1] ?? 0) : this.length;
        return result;
      },
    });
  }
  const take = async (): Promise<number> => {
    const { result } = await session.post('Profiler.takePreciseCoverage');
    let blocks = scanned;
    scanned = 0;
    for (const { url, functions } of result) {
      if (!/\/src\/(control-plane\/apiserver|kube\/(api|schema|cel))\//.test(url)) continue;
      for (const { ranges } of functions) for (const { count } of ranges) blocks += count;
    }
    return blocks;
  };
  return async (work) => {
    await take();
    await work();
    return { request: await take(), background: 0, requestStall: 0, backgroundStall: 0, megabytes: 0 };
  };
}
