// Chooses the tasks of one scheduler reply.
import { hasShell, platformOfBoinc } from '../api/platforms.ts';
import type { HostIdentity } from '../core/hosts.ts';
import { hostLimit, matchHost, parallelTasks } from '../core/match.ts';
import type { Task } from '../core/quorum.ts';
import type { BatchRun } from '../project/batch-run.ts';
import type { Project } from '../project/project.ts';
import type { AccountRecord } from '../storage/accounts.ts';
import type { SchedulerRequest } from './request.ts';
import { taskName } from './task-files.ts';
import type { Dispatch } from './work-xml.ts';

const MAX_TASKS_PER_ACCOUNT = 1024;
const MAX_TASKS_PER_REPLY = 64;

export interface Asking {
  readonly account: AccountRecord;
  readonly request: SchedulerRequest;
  readonly identity: HostIdentity;
  /** The batches that cannot store outputs now. */
  readonly blocked: ReadonlySet<BatchRun>;
}

/** The host's tasks in a batch. Those that it has lost and cannot get again are released. */
function reconcileHeld(run: BatchRun, { account, request, identity }: Asking, now: number): Task[] {
  const own: Task[] = [];
  const fits = !('problem' in matchHost(run.needs, request.host));
  for (const task of [...run.runningTasks(account.name)]) {
    // A copy of a client holds tasks that were sent to the original.
    if (request.held.has(taskName(run, task))) own.push(task);
    else if (task.host === identity.former) run.ledger.release(task, 'the host was detached or lost its state');
    else if (task.host !== identity.id) continue;
    else if (fits && task.deadline - now >= run.ledger.rules.deadlineMs / 2) own.push(task);
    else run.ledger.release(task, run.deadlines.excuse(task) ?? 'the host no longer had the task');
  }
  return own;
}

export function assignWork(project: Project, asking: Asking) {
  const { account, request, identity, blocked } = asking;
  const { host, claim } = request;
  const now = project.clock.now();
  const dispatches: Dispatch[] = [];
  const problems: string[] = [];
  // The batch with the fewest running tasks goes first, so that batches share the hosts.
  const runs = [...project.runs.values()].filter(({ active }) => active);
  runs.sort((a, b) => a.ledger.running.size - b.ledger.running.size);
  const held = new Map(runs.map((run) => [run, reconcileHeld(run, asking, now)]));
  /** The share of its limit that the host holds, over all batches. */
  let load = runs.reduce((sum, run) => sum + (held.get(run)?.length ?? 0) / (hostLimit(run.needs, host) || 1), 0);
  let room = MAX_TASKS_PER_ACCOUNT - project.scoreOf(account).running;
  let { wantedSeconds, idleCpus } = request;
  for (const run of runs) {
    const match = matchHost(run.needs, host);
    if ('problem' in match) {
      run.mismatch = `a host of ${account.name} does not fit: ${match.problem}`;
      problems.push(`No work from ${run.key}: ${match.problem}.`);
      continue;
    }
    if (blocked.has(run)) {
      problems.push(`No work from ${run.key}: the server's disk is nearly full. Your tasks do not expire meanwhile.`);
      continue;
    }
    const platform = request.boincPlatforms.find((name) => platformOfBoinc(name) === match.platform) ?? '';
    const { program } = match;
    const own = held.get(run) ?? [];
    // These were in a reply that never arrived, or the volunteer has reset the project.
    const lost = own.filter((task) => !request.held.has(taskName(run, task)));
    for (const task of lost.slice(0, MAX_TASKS_PER_REPLY - dispatches.length))
      dispatches.push({ run, task, platform, program });
    const share = 1 / hostLimit(run.needs, host);
    // Without a wrapper nothing is queued, because queued tasks would fail during the backoff and lengthen it.
    let allowed = hasShell(program)
      ? room
      : Math.min(run.slowStart.limit(account.name, identity.id, own, now), parallelTasks(run.needs, host)) - own.length;
    while (
      allowed-- > 0 &&
      (wantedSeconds > 0 || idleCpus > 0) &&
      load + share / 2 < 1 &&
      room > 0 &&
      dispatches.length < MAX_TASKS_PER_REPLY
    ) {
      const task = run.dispatcher.next(account.name, identity.id, now);
      if (!task) break;
      run.noteHost(account.name, identity.id, claim);
      dispatches.push({ run, task, platform, program });
      wantedSeconds -= run.spec.estimatedSeconds * run.spec.cpus;
      idleCpus -= run.spec.cpus;
      load += share;
      room--;
    }
  }
  return { dispatches, problems, holds: load > 0 };
}
