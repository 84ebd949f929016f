import { fork } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { Options, Progress, Result } from './results.ts';

/** A measurement that takes more CPU time is reported as a hang. */
const MAX_CASE_SECONDS = 60;

const cpuSeconds = (pid: number | undefined): number =>
  Number(readFileSync(`/proc/${pid}/schedstat`, 'utf8').split(' ')[0]) / 1e9;

/** Runs the cases in one worker after another, until all have a result or `signal` aborts. */
export async function runCases(options: Options, record: (result: Result) => void, signal?: AbortSignal) {
  const done = [...options.done];
  let finished = false;
  while (!finished && !signal?.aborted) {
    const execArgv = [...process.execArgv, '--max-semi-space-size=16', '--max-old-space-size=2048'];
    const worker = fork(new URL('worker.ts', import.meta.url), {
      execArgv,
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    });
    let running: { id: string; since: number } | undefined;
    let failure = '';
    worker.stderr?.on('data', (text: Buffer) => {
      failure ||= /^(\w*Error|FATAL ERROR)\b.*/m.exec(text.toString())?.[0].slice(0, 300) ?? '';
    });
    const finish = (result: Result) => {
      running = undefined;
      done.push(result.id);
      record(result);
    };
    let polled = 0;
    worker.on('message', (progress: Progress) => {
      if ('started' in progress) running = { id: progress.started, since: polled };
      else if ('result' in progress) finish(progress.result);
      else finished = true;
    });
    const watchdog = setInterval(() => {
      polled = cpuSeconds(worker.pid);
      if (running && polled - running.since > MAX_CASE_SECONDS)
        failure = `no result after ${MAX_CASE_SECONDS} s of CPU`;
      else if (!signal?.aborted) return;
      worker.kill('SIGKILL');
    }, 1000);
    worker.once('exit', () => clearInterval(watchdog));
    worker.send({ ...options, done });
    const [code] = await once(worker, 'close');
    if (code === 0 || signal?.aborted) continue;
    if (!running) throw new Error(`the worker failed outside a case: ${failure}`);
    finish({ id: running.id, size: 0, small: [], large: [], failure: failure || 'the process died' });
  }
  return finished;
}
