import { type ChildProcess, spawn } from 'node:child_process';
import type { Clock, Timer } from '../../lib/async/clock.ts';
import type { Logger } from '../../lib/log.ts';
import { keepAwake } from '../../lib/process/keep-awake.ts';
import { systemEnv } from '../../lib/process/run.ts';

export interface MonitorOptions {
  /** "ip monitor" or "nft monitor", with arguments. */
  readonly command: readonly string[];
  /** Gets the first 256 bytes of each line. */
  onLine(line: string): void;
  /** The program had exited and was started again, so events may have been missed. */
  onRestart(): void;
  readonly clock: Clock;
  readonly log: Logger;
}

const LINE_BYTES = 256;
const RESTART_MS = 3000;
/** `nft monitor` grows with the events it has seen, so a monitor is replaced after this much output. */
const LIFETIME_BYTES = 32 << 20;

/** Keeps a program running that prints kernel events. One that cannot run at all degrades to polling by `onRestart`. */
export function startMonitor({ command, onLine, onRestart, clock, log }: MonitorOptions): { stop(): Promise<void> } {
  let child: ChildProcess;
  let closed: Promise<void>;
  let restart: Timer | undefined;
  let stopped = false;
  let reported = false;
  const start = () => {
    // The parent-death signal ends it even when the agent is killed with SIGKILL.
    child = spawn('setpriv', ['--pdeathsig', 'KILL', ...command], {
      stdio: ['ignore', 'pipe', 'ignore'],
      env: systemEnv(),
    });
    keepAwake(child);
    let partial = '';
    let received = 0;
    child.stdout?.setEncoding('latin1').on('data', (chunk: string) => {
      const lines = `${partial}${chunk}`.split('\n').map((line) => line.slice(0, LINE_BYTES));
      partial = lines.pop() ?? '';
      reported = false;
      for (const line of lines) onLine(line);
      received += chunk.length;
      if (received > LIFETIME_BYTES) child.kill('SIGKILL');
    });
    let failure: string | undefined;
    child.on('error', (error) => {
      failure = error.message;
    });
    closed = new Promise((resolve) =>
      child.on('close', (code, signal) => {
        resolve();
        if (stopped) return;
        if (!reported && !child.killed)
          log.warn(`"${command.join(' ')}" exited (${failure ?? signal ?? code}), restarting it`);
        reported = true;
        restart = clock.after(RESTART_MS, () => {
          start();
          onRestart();
        });
      }),
    );
  };
  start();
  return {
    stop() {
      stopped = true;
      restart?.stop();
      child.kill('SIGKILL');
      return closed;
    },
  };
}
