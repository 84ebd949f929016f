// The protocol of worker pods: plain text that a shell script can use with curl (../commands/worker-script.ts).
import { platformOfMachine } from '../api/platforms.ts';
import { printable } from '../boinc/task-errors.ts';
import { filesOf, findTask, taskName, wrapperOf } from '../boinc/task-files.ts';
import { matchHost } from '../core/match.ts';
import type { BatchRun } from '../project/batch-run.ts';
import { type Caller, type Project, podAccount } from '../project/project.ts';
import { bodyOf, type Exchange, HttpError, send, textOf } from './exchange.ts';
import { MAX_UPLOAD_BYTES, storeOutput, unknownTask } from './transfers.ts';

/** Whether an idle pod could take a waiting unit. If that pod does not ask for it, it is probably Pending. */
function awaitsOtherPod({ ledger, spec }: BatchRun, { account }: Caller): boolean {
  const [unit] = ledger.wanted;
  if (unit === undefined) return false;
  const excluded = new Set([account, ...ledger.tasksOf(unit).map((task) => task.account)]);
  const pods = Array.from({ length: spec.pods }, (_, index) => podAccount(index));
  return pods.some((pod) => !excluded.has(pod) && !ledger.participants.get(pod)?.running.size);
}

/**
 * 200: the task's name, then a line "NAME PATH" for each file. 202: ask again later. 423: likewise, but make room for
 * another pod if it lasts. 410: the batch has ended.
 */
export async function nextTask(project: Project, caller: Caller, machine: string, exchange: Exchange): Promise<void> {
  const run = project.runs.get(caller.batch ?? '');
  if (!run || run.cancelled || run.ledger.finished) return send(exchange, 410, 'the batch has ended\n');
  if (!run.active || !(await project.canStore(run))) return send(exchange, 202, '');
  // Only the platform is matched here: the scheduler has checked the pod's resource requests.
  const match = matchHost(run.needs, { ...run.needs, platforms: [platformOfMachine(machine) ?? 'this architecture'] });
  if ('problem' in match) throw new HttpError(409, match.problem);
  // A pod runs one task at a time, so one that is still running was lost with a preempted pod.
  const [lost] = run.runningTasks(caller.account);
  const task = lost ?? run.dispatcher.next(caller.account, 0, project.clock.now());
  if (!task) return send(exchange, awaitsOtherPod(run, caller) ? 423 : 202, '');
  await run.flush();
  const files = [{ name: wrapperOf(run).name, path: 'wrapper' }, ...filesOf(run, task.unit, match.program)];
  send(exchange, 200, [taskName(run, task), ...files.map(({ name, path }) => `${name} ${path}`), ''].join('\n'));
}

export async function returnOutput(project: Project, caller: Caller, name: string, exchange: Exchange): Promise<void> {
  const assignment = findTask(project, caller, name);
  if (!assignment) throw unknownTask();
  const { run, task } = assignment;
  const size = Number(exchange.request.headers['content-length'] ?? 0);
  try {
    await storeOutput(project, assignment, size, bodyOf(exchange, MAX_UPLOAD_BYTES));
  } catch (error) {
    if (error instanceof HttpError && error.status < 500) run.ledger.fail(task, 'error', error.message);
    throw error;
  }
  // A pod uploads the files in order, and a pod that took its place uploads them all again.
  if (assignment.part === run.outputPaths.length - 1) await run.complete(task);
  await run.flush();
  send(exchange, 200, '');
}

export async function returnError(project: Project, caller: Caller, name: string, exchange: Exchange): Promise<void> {
  const text = await textOf(exchange);
  const assignment = findTask(project, caller, name);
  if (!assignment) throw unknownTask();
  assignment.run.ledger.fail(assignment.task, 'error', printable(text));
  await assignment.run.flush();
  send(exchange, 200, '');
}

export async function takeProgress(project: Project, caller: Caller, name: string, exchange: Exchange): Promise<void> {
  const text = await textOf(exchange);
  const assignment = findTask(project, caller, name);
  if (!assignment) throw unknownTask();
  assignment.run.progress.setFraction(assignment.task, text);
  send(exchange, 200, '');
}
