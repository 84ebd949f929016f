import { expect, test } from 'vitest';
import { outputOf } from '../process/run.ts';

const report = `import { parentPort } from 'node:worker_threads'; import { getHeapStatistics } from 'node:v8';
  parentPort.postMessage(getHeapStatistics().heap_size_limit / 2 ** 20);`;
const main = `import { getHeapStatistics } from 'node:v8';
  import { runInWorker } from ${JSON.stringify(new URL('worker-queue.ts', import.meta.url))};
  const program = new URL(${JSON.stringify(`data:text/javascript,${encodeURIComponent(report)}`)});
  const worker = await runInWorker(program, undefined, { heapMb: 100, timeoutMs: 60_000 });
  console.log(worker, getHeapStatistics().heap_size_limit / 2 ** 20);`;

test("a worker keeps its heap limit when the process has flags for the heap's size", async () => {
  const flags = ['--max-old-space-size=6000', '--max-semi-space-size=64', '--input-type=module'];
  const [worker, own] = (await outputOf(process.execPath, [...flags, '-e', main])).split(' ').map(Number);
  expect(worker).toBeLessThanOrEqual(128);
  expect(own).toBeGreaterThanOrEqual(6000);
});
