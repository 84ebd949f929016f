import { once } from 'node:events';
import { setFlagsFromString } from 'node:v8';
import { Worker } from 'node:worker_threads';
import { isErrno } from '../errors/errno.ts';

export interface WorkerLimits {
  readonly heapMb: number;
  readonly timeoutMs: number;
}

/** The job ran out of memory or time. */
export class WorkerLimitError extends Error {
  get isOutOfMemory(): boolean {
    return isErrno(this.cause, 'ERR_WORKER_OUT_OF_MEMORY');
  }
}

const YOUNG_MB = 16;

/**
 * V8's flags for the heap's size override `resourceLimits` (https://github.com/nodejs/node/issues/43991). V8 reads them
 * only when it creates a heap, so this thread keeps its size.
 */
function clearHeapFlags(): void {
  for (const flag of ['max-old-space-size', 'max-semi-space-size', 'max-heap-size']) setFlagsFromString(`--${flag}=0`);
}

/** Runs a job in a new thread, so that no memory stays behind. The program posts one message. */
export async function runInWorker<Result>(
  program: string | URL,
  workerData: unknown,
  { heapMb, timeoutMs }: WorkerLimits,
): Promise<Result> {
  clearHeapFlags();
  const resourceLimits = { maxOldGenerationSizeMb: heapMb, maxYoungGenerationSizeMb: YOUNG_MB };
  const worker = new Worker(program, { workerData, resourceLimits });
  const signal = AbortSignal.timeout(timeoutMs);
  try {
    const [result] = await once(worker, 'message', { signal });
    return result;
  } catch (cause) {
    const outOfMemory = isErrno(cause, 'ERR_WORKER_OUT_OF_MEMORY');
    if (!outOfMemory && !signal.aborted) throw cause;
    throw new WorkerLimitError(`takes more than ${outOfMemory ? `${heapMb} MB` : `${timeoutMs / 1000} s`}`, { cause });
  } finally {
    // An error that was already on its way must not go unhandled. Waiting keeps two heaps from adding up.
    await worker.on('error', () => {}).terminate();
  }
}

/** Runs jobs one after the other. */
export class WorkerQueue<Job, Result> {
  readonly #program: string | URL;
  readonly #limits: WorkerLimits;
  #last: Promise<unknown> = Promise.resolve();

  constructor(program: string | URL, limits: WorkerLimits) {
    this.#program = program;
    this.#limits = limits;
  }

  /** `prepare` is called when the job's turn has come. */
  run(prepare: () => Job | Promise<Job>): Promise<Result> {
    const result = this.#last.then(async () => runInWorker<Result>(this.#program, await prepare(), this.#limits));
    this.#last = result.then(
      () => {},
      () => {},
    );
    return result;
  }
}
