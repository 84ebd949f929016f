// Ends an envtest program when the test that started it has died.
import { basename } from 'node:path';
import { realClock } from '../../lib/async/clock.ts';
import { commandLineOf, statusOf } from '../../lib/process/process-view.ts';
import { runProgram } from '../../lib/process/run.ts';
import { FlagError } from './values.ts';

const POLL_MS = 500;
const SHELL = /^-?(a|ba|da|k|mk|z|c|tc|fi)?sh$/;

export interface Ancestor {
  readonly pid: number;
  readonly parent: number;
  readonly program: string;
  readonly leadsSession: boolean;
}

/**
 * The process whose child loses its parent when the test dies: this one, or a wrapper script. Undefined if this program
 * was started to run on its own, as by `setsid` or by a shell that another shell started.
 */
export async function childOfTest(
  pid: number,
  describe: (pid: number) => Promise<Ancestor | undefined>,
): Promise<Ancestor | undefined> {
  let child = await describe(pid);
  for (let depth = 0; child && !child.leadsSession && depth < 2; depth++) {
    const parent = await describe(child.parent);
    if (!parent || !SHELL.test(basename(parent.program))) return parent && child;
    child = parent;
  }
  return undefined;
}

async function describeProcess(pid: number): Promise<Ancestor | undefined> {
  if (process.platform === 'linux') {
    const status = statusOf(pid);
    const [program = ''] = commandLineOf(pid);
    return status && { pid, parent: status.parent, program, leadsSession: status.session === pid };
  }
  const listed = await runProgram('/bin/ps', ['-o', 'ppid=,stat=,comm=', '-p', String(pid)]).catch(() => undefined);
  const [, parent, state = '', program = ''] = /^\s*(\d+)\s+(\S+)\s+(.*)/.exec(listed?.stdout ?? '') ?? [];
  return parent ? { pid, parent: Number(parent), program, leadsSession: state.includes('s') } : undefined;
}

/**
 * On request, since a launcher may exit on purpose, sends this process SIGTERM once its test is gone. Node offers no event for that.
 * Await it before reporting readiness: it can only find a test that is still alive.
 */
export async function endWithTest(env: Readonly<NodeJS.ProcessEnv>): Promise<void> {
  const { SKIFF_ENVTEST_STOP_WITH_PARENT: stops = '' } = env;
  if (!['', '0', '1'].includes(stops))
    throw new FlagError(`SKIFF_ENVTEST_STOP_WITH_PARENT must be 1 or 0, not "${stops}"`);
  if (stops !== '1') return;
  const watched = await childOfTest(process.pid, describeProcess);
  if (watched) void follow(watched);
}

async function follow(watched: Ancestor): Promise<void> {
  const isWrapped = watched.pid !== process.pid;
  // Twice, since at a logout the shell of a background job ends just after its own parent.
  for (let missed = 0; missed < (isWrapped ? 2 : 1); ) {
    await realClock.sleep(POLL_MS);
    const parent = isWrapped ? (await describeProcess(watched.pid))?.parent : process.ppid;
    // A script that has exited meant to leave this program running.
    if (isWrapped && process.ppid !== watched.pid) return;
    if (parent !== undefined && parent !== watched.parent) missed++;
  }
  console.error('Stopping, because the process that started it is gone.');
  process.kill(process.pid, 'SIGTERM');
}
