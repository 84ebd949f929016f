// The worker threads of all requests. Their heaps are too large for the budget of a small server, so they take turns.
import { errors } from '../../../kube/api/machinery/errors.ts';
import { FairSemaphore } from '../../../lib/async/fair-semaphore.ts';
import { runInWorker, WorkerLimitError } from '../../../lib/async/worker-queue.ts';
import type { Claim } from '../../../lib/memory/memory-budget.ts';
import { availableBytes, memoryUse } from '../../../lib/memory/memory-limits.ts';
import { shareExceeded } from './refusal.ts';
import { inProcess } from './tenant.ts';

const MIB = 1024 * 1024;
const HEAP_MB = 104;
/** Enough for the worker's code and an ordinary manifest. */
const MIN_HEAP_MB = 24;
/** A thread's young generation, code and copy of the job. */
const THREAD_MB = 32;
/** A worker leaves this share of the process's limit free. It exceeds its heap while V8 ends it. */
const SPARE_SHARE = 0.18;
/** From this much memory, two tenants' jobs run at once. */
const TWO_THREADS_FROM_BYTES = 1536 * MIB;

let threads: FairSemaphore | undefined;

/** The heap that a new worker can fill without getting the process killed. Undefined if no worker fits. */
export function workerHeapMb(usedBytes: number, limitBytes: number): number | undefined {
  const heapMb = Math.floor((limitBytes * (1 - SPARE_SHARE) - usedBytes) / MIB) - THREAD_MB;
  return heapMb >= MIN_HEAP_MB ? Math.min(HEAP_MB, heapMb) : undefined;
}

const tooLittleMemory = () =>
  errors.tooManyRequests('the server has too little free memory for a request of this size; try again later', 5);

export interface WorkerJob<Job> {
  readonly program: string | URL;
  readonly timeoutMs: number;
  /** Called when the job's turn has come. */
  readonly prepare: () => Job | Promise<Job>;
  /** Of the request, which holds the job's input and so bounds the queue. Absent in process. */
  readonly claim: Claim | undefined;
}

/** Runs a job in its tenant's turn. Rejects with WorkerLimitError, or with 429 if only the lack of memory failed it. */
export async function runWorkerJob<Job, Result>({
  program,
  timeoutMs,
  prepare,
  claim,
}: WorkerJob<Job>): Promise<Result> {
  threads ??= new FairSemaphore(availableBytes() >= TWO_THREADS_FROM_BYTES ? 2 : 1);
  const turn = Promise.withResolvers<void>();
  const permit = threads.acquire((claim?.tenant ?? inProcess).name, 1, turn.resolve);
  let heapMb: number | undefined = HEAP_MB;
  try {
    if (claim) claim.isWaiting = true;
    await turn.promise;
    // Its client is gone.
    if (claim?.isClosed) throw shareExceeded(claim.tenant);
    const job = await prepare();
    const process = memoryUse().find(({ kind }) => kind === 'process');
    if (process) heapMb = workerHeapMb(process.usedBytes, process.limitBytes);
    if (heapMb === undefined) throw tooLittleMemory();
    return await runInWorker<Result>(program, job, { heapMb, timeoutMs });
  } catch (error) {
    if (!(error instanceof WorkerLimitError && error.isOutOfMemory) || heapMb === HEAP_MB) throw error;
    throw tooLittleMemory();
  } finally {
    if (claim) claim.isWaiting = false;
    permit.release();
  }
}
