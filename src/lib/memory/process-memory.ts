import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { messageOf } from '../errors/message-of.ts';
import type { Logger } from '../log.ts';
import { addTransferHeadroom, type TunableHeap } from './heap-tuner.ts';
import { deprioritizeHelperThreads } from './helper-threads.ts';
import { libcFunction } from './libc.ts';
import type { ProcessMemory } from './memory-reclaimer.ts';
import { disabledTunings } from './tuning.ts';

let gc: NodeJS.GCFunction | undefined;

/** Works in a process that was started without --expose-gc. */
function exposedGc(): NodeJS.GCFunction | undefined {
  if (!gc) {
    setFlagsFromString('--expose-gc');
    gc = runInNewContext('gc');
  }
  return gc;
}

/** Runs a full garbage collection. */
export const collectGarbage = (): void => exposedGc()?.();

const RELAYED_BYTES_PER_COLLECTION = 4 * 2 ** 20;
const heapUsedBytes = () => getHeapStatistics().used_heap_size;
let relayedBytes = 0;

/** Frees the buffers of a large transfer while they are young. V8 would mark the whole heap after every 64 MB of them. */
export function reportRelayed(bytes: number): void {
  relayedBytes += bytes;
  if (relayedBytes < RELAYED_BYTES_PER_COLLECTION) return;
  relayedBytes = 0;
  const disabled = disabledTunings();
  if (!disabled.has('forced-gc')) exposedGc()?.({ type: 'minor' });
  if (!disabled.has('v8-flags')) addTransferHeadroom({ heapUsedBytes, setFlag: setFlagsFromString });
}

function loadMallocTrim(log: Pick<Logger, 'info'>): (padding: number) => void {
  try {
    return libcFunction('int malloc_trim(size_t)');
  } catch (error) {
    log.info(
      { error: messageOf(error) },
      "malloc_trim needs glibc and koffi's native module; freed memory may stay resident",
    );
    return () => undefined;
  }
}

const systemCalls = {
  setFlag: setFlagsFromString,
  collectGarbage,
  compactHeap: (): void => exposedGc()?.({ type: 'major', execution: 'sync', flavor: 'last-resort' }),
  deprioritizeHelperThreads,
  loadMallocTrim,
};
export type SystemCalls = typeof systemCalls;

/** This process's memory. The methods of `disabled` tunings do nothing. */
export function processMemory(
  log: Pick<Logger, 'info'>,
  disabled = disabledTunings(),
  system: SystemCalls = systemCalls,
): ProcessMemory & TunableHeap {
  let mallocTrim: ((padding: number) => void) | undefined;
  return {
    heapUsedBytes,
    youngBytes: () => getHeapSpaceStatistics().find((space) => space.space_name === 'new_space')?.space_size ?? 0,
    hasMaglev: Boolean(Reflect.get(process.config.variables, 'v8_enable_maglev')),
    setFlag(flag) {
      if (!disabled.has('v8-flags')) system.setFlag(flag);
    },
    deprioritizeHelperThreads() {
      try {
        if (!disabled.has('thread-priority')) system.deprioritizeHelperThreads();
      } catch (error) {
        log.info({ error: messageOf(error) }, 'cannot lower the priority of the garbage collection threads');
      }
    },
    residentBytes: process.memoryUsage.rss,
    allocatedBytes() {
      const { heapTotal, external } = process.memoryUsage();
      return heapTotal + external;
    },
    cpuMs() {
      const { user, system } = process.cpuUsage();
      return (user + system) / 1000;
    },
    collectGarbage() {
      if (!disabled.has('forced-gc')) system.collectGarbage();
    },
    compactHeap() {
      if (!disabled.has('forced-gc')) system.compactHeap();
    },
    trim() {
      if (disabled.has('malloc-trim')) return;
      mallocTrim ??= system.loadMallocTrim(log);
      mallocTrim(0);
    },
  };
}
