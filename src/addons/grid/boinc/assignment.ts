// Chooses the tasks of one scheduler reply.
import { hasShell, platformOfBoinc } from '../api/platforms.ts';
import type { HostIdentity } from '../core/hosts.ts';
import { hostLimit, matchHost, parallelTasks } from '../core/match.ts';
import type { Task } from '../core/quorum.ts';
import type { BatchRun } from '../project/batch-run.ts';
import type { Project } from '../project/project.ts';
import type { AccountRecord } from '../storage/accounts.ts';
import type { SchedulerRequest } from './request.ts';
import { findTask } from './task-files.ts';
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
function reconcileHeld(
  run: BatchRun,
  { account, request, identity }: Asking,
  listed: ReadonlySet<Task>,
  now: number,
): Task[] {
  const own: Task[] = [];
  const fits = !('problem' in matchHost(run.needs, request.host));
  for (const task of [...run.runningTasks(account.name)]) {
    // A copy of a client holds tasks that were sent to the original.
    if (listed.has(task)) own.push(task);
    else if (task.host === identity.former) run.ledger.release(task, 'the host was detached or lost its state');
    else if (task.host !== identity.id) continue;
    else if (fits && task.deadline - now >= run.ledger.rules.deadlineMs / 2) own.push(task);
    else run.ledger.release(task, run.deadlines.excuse(task) ?? 'the host no longer had the task');
  }
  return own;
}

/** The CPUs, or the devices of one type. The client asks for work for each separately. */
interface Resource {
  readonly boincType?: string;
  seconds: number;
  idle: number;
  /** The share of its limit that the host holds, over all batches. */
  load: number;
}

/** By GPU type; the CPUs have none. */
const resourcesOf = ({ wantedSeconds, idleCpus, coprocessors }: SchedulerRequest) =>
  new Map<string | undefined, Resource>([
    [undefined, { seconds: wantedSeconds, idle: idleCpus, load: 0 }],
    ...coprocessors.list.map((device) => [device.type, { ...device, load: 0 }] as const),
  ]);

export function assignWork(project: Project, asking: Asking) {
  const { account, request, identity, blocked } = asking;
  const { host, claim } = request;
  const now = project.clock.now();
  const dispatches: Dispatch[] = [];
  const problems: string[] = [];
  // The batch with the fewest running tasks goes first, so that batches share the hosts.
  const runs = [...project.runs.values()].filter(({ active }) => active);
  runs.sort((a, b) => a.ledger.running.size - b.ledger.running.size);
  const listed = new Set(
    [...request.held].flatMap((name) => findTask(project, { account: account.name }, name)?.task ?? []),
  );
  const held = new Map(runs.map((run) => [run, reconcileHeld(run, asking, listed, now)]));
  const resources = resourcesOf(request);
  for (const [{ needs }, { length }] of held) {
    const resource = resources.get(needs.gpu?.type);
    if (resource) resource.load += length / (hostLimit(needs, host) || 1);
  }
  let room = MAX_TASKS_PER_ACCOUNT - project.scoreOf(account).running;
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
    const resource = resources.get(run.needs.gpu?.type);
    if (!resource) continue;
    const target = { run, platform, program, gpuType: resource.boincType };
    const instances = run.spec.gpu ? 1 : run.spec.cpus;
    const own = held.get(run) ?? [];
    // These were in a reply that never arrived, or the volunteer has reset the project.
    const lost = own.filter((task) => !listed.has(task));
    for (const task of lost.slice(0, MAX_TASKS_PER_REPLY - dispatches.length)) dispatches.push({ ...target, task });
    const share = 1 / hostLimit(run.needs, host);
    // Without a wrapper nothing is queued, because queued tasks would fail during the backoff and lengthen it.
    let allowed = hasShell(program)
      ? room
      : Math.min(run.slowStart.limit(account.name, identity.id, own, now), parallelTasks(run.needs, host)) - own.length;
    while (
      allowed-- > 0 &&
      (resource.seconds > 0 || resource.idle > 0) &&
      resource.load + share / 2 < 1 &&
      room > 0 &&
      dispatches.length < MAX_TASKS_PER_REPLY
    ) {
      const task = run.dispatcher.next(account.name, identity.id, now);
      if (!task) break;
      run.noteHost(account.name, identity.id, claim);
      dispatches.push({ ...target, task });
      resource.seconds -= run.spec.estimatedSeconds * instances;
      resource.idle -= instances;
      resource.load += share;
      room--;
    }
  }
  return { dispatches, problems, holds: resources.values().some(({ load }) => load > 0) };
}
