import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, createReadStream, fstatSync, openSync, writeFileSync } from 'node:fs';
import { chmod } from 'node:fs/promises';
import { connect } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { unlessErrno } from '../../../lib/errors/errno.ts';
import type { Logger } from '../../../lib/log.ts';
import { proxyEnv } from '../../../lib/net/proxy/current.ts';
import { allowCoreDumps } from '../../../lib/process/core-dumps.ts';
import { searchPath } from '../../../lib/process/find-program.ts';
import { HangDetector, SAMPLE_MS } from '../../../lib/process/hang-detector.ts';
import { activityOf } from '../../../lib/process/process-view.ts';
import { describeExit } from '../../../lib/process/supervisor.ts';
import { lostDatabase, noteDamage } from './damage.ts';
import { releaseReserve } from './disk-reserve.ts';
import { requireProgram } from './programs.ts';
import { moveToScope } from './scope.ts';
import { damageFailure, showsDamage, startFailure } from './start-failure.ts';

interface Launch {
  readonly dataDir: string;
  readonly slice?: string;
  readonly mountNamespace?: (() => Promise<string>) | undefined;
  readonly log: Logger;
  readonly program: string;
  readonly config: string;
  readonly socket: string;
  readonly pidFile: string;
  /** For an exit after the start. */
  readonly onExit: (cause: string) => void;
}

const POLL_MS = 20;
const MAX_OUTPUT_BYTES = 256 << 10;

/** Starts a containerd process, and returns its pid once it listens. */
export async function launchContainerd(options: Launch): Promise<number> {
  const { dataDir, socket, slice, log } = options;
  const logFile = join(dataDir, 'containerd.log');
  const lost = lostDatabase(dataDir);
  if (lost) throw new Error(damageFailure(lost, dataDir));
  await releaseReserve(dataDir);
  const namespace = await options.mountNamespace?.();
  const enter = namespace === undefined ? [] : [requireProgram('nsenter', 'util-linux'), `--mount=${namespace}`];
  const [program = '', ...args] = [...enter, options.program, '--config', options.config, '--log-level', 'warn'];
  const out = openSync(logFile, 'a', 0o600);
  const start = fstatSync(out).size;
  let child: ChildProcess;
  try {
    child = spawn(program, args, {
      detached: true, // its own session, so that it outlives the agent and does not get its ^C
      stdio: ['ignore', out, out],
      env: { ...process.env, ...proxyEnv(), PATH: searchPath() },
    });
  } finally {
    closeSync(out);
  }
  let ended: string | undefined;
  let onEnd = (cause: string) => {
    ended = cause;
  };
  child.once('error', ({ message }) => onEnd(message));
  child.once('exit', (code, signal) => onEnd(describeExit(code, signal))).unref();
  const { pid = 0 } = child;
  if (pid) {
    unlessErrno(['ENOSPC'], () => writeFileSync(options.pidFile, String(pid), { mode: 0o600 }));
    // Containers inherit its limits, and may want core dumps.
    allowCoreDumps(pid);
    if (slice) await moveToScope(pid, slice, log);
  }
  const detector = new HangDetector();
  // Waits in real time, even with a fake clock.
  for (let waited = POLL_MS; !(await isListening(socket)); waited += POLL_MS) {
    if (waited % SAMPLE_MS === 0 && detector.isHung(activityOf(pid)) && child.kill('SIGKILL')) ended = 'it hung';
    if (ended !== undefined) {
      const cause = ended;
      const output = await text(createReadStream(logFile, { start, end: start + MAX_OUTPUT_BYTES })).catch(() => '');
      if (showsDamage(output)) noteDamage(dataDir, 'containerd cannot open its database');
      throw new Error(startFailure(cause, output, dataDir));
    }
    await sleep(POLL_MS);
  }
  onEnd = options.onExit;
  noteDamage(dataDir, undefined);
  await chmod(socket, 0o600);
  log.info({ pid, socket }, 'started containerd');
  return pid;
}

export function isListening(socket: string): Promise<boolean> {
  return new Promise((resolve) => {
    const connection = connect(socket);
    const finish = (yes: boolean) => {
      connection.destroy();
      resolve(yes);
    };
    connection.once('connect', () => finish(true));
    connection.once('error', () => finish(false));
  });
}
