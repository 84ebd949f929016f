import { randomInt } from 'node:crypto';
import { hasShell, platformOfBoinc } from '../api/platforms.ts';
import { hostLimit, matchHost, parallelTasks } from '../core/match.ts';
import type { BatchRun } from '../project/batch-run.ts';
import type { Caller, Project } from '../project/project.ts';
import type { AccountRecord } from '../storage/accounts.ts';
import type { SchedulerRequest } from './request.ts';
import type { CodeSigner } from './signing.ts';
import { describeFailure } from './task-errors.ts';
import { findTask, parseName, taskName } from './task-files.ts';
import { type Dispatch, retirementXml, workXml } from './work-xml.ts';
import { element, fields, type Xml } from './xml.ts';

export const PROJECT_NAME = 'Skiff grid';
const MAX_TASKS_PER_ACCOUNT = 1024;
const MAX_TASKS_PER_REPLY = 64;
/** Poll intervals in seconds. Without them, a client that got no work waits for up to a day. */
const POLL = { waiting: 10, other: 60 };

const message = (text: string, priority: 'low' | 'notice'): Xml => ({
  markup: element('message', text).markup.replace('>', ` priority="${priority}">`),
});

export const refusalReply = (text: string): Xml =>
  element('scheduler_reply', [fields({ request_delay: 3600 }), message(text, 'notice')]);

/** Answers one scheduler request: takes the reports, then hands out work. `url` is the project's, as the client knows it. */
export async function schedule(
  project: Project,
  signer: CodeSigner,
  account: AccountRecord,
  request: SchedulerRequest,
  url: string,
): Promise<Xml> {
  const caller = { account: account.name };
  project.lastSeen.set(account.name, project.clock.now());
  await takeReports(project, caller, request);
  // Hosts are not stored. The ID only tells the tasks of an account's hosts apart.
  const hostId = request.hostId || randomInt(1, 2 ** 31);
  const isRevoked = project.accounts.get(account.name)?.keyHash !== account.keyHash;
  if (isRevoked) return refusalReply('The account key is no longer valid.');
  const { dispatches, problems, holds } = assignWork(project, account, request, hostId);
  await project.flush();

  const named = (tag: string, names: readonly string[]) => names.map((name) => element(tag, [fields({ name })]));
  const reported = request.reports.map(({ name }) => name);
  const unwanted = [...request.held].filter((name) => !findTask(project, caller, name));
  const isWaiting = !holds && [...project.runs.values()].some(({ active }) => active);
  return element('scheduler_reply', [
    fields({
      scheduler_version: 720,
      project_name: PROJECT_NAME,
      user_name: account.name,
      user_total_credit: project.scoreOf(account).credit,
      hostid: request.hostId === 0 && hostId,
      request_delay: 1,
      next_rpc_delay: isWaiting ? POLL.waiting : POLL.other,
      dont_use_dcf: true,
      send_full_workload: true,
      message_ack: request.hasTrickles,
    }),
    !request.hasCodeSigningKey && element('code_sign_key', `\n${signer.publicKey}`),
    ...(dispatches.length === 0 ? problems.slice(0, 5).map((text) => message(text, 'low')) : []),
    ...named('result_ack', reported),
    ...named('result_abort', unwanted),
    ...request.stickyFiles.map((name) => !parseName(project, caller, name) && element('delete_file_info', name)),
    ...retirementXml(request.appVersions.filter(({ app }) => !project.runs.get(app)?.active)),
    ...workXml(dispatches, `${url}${project.accountToken(account)}`, signer),
  ]);
}

async function takeReports(project: Project, caller: Caller, request: SchedulerRequest): Promise<void> {
  for (const report of request.reports) {
    const found = findTask(project, caller, report.name);
    if (!found) continue;
    const { run, task } = found;
    const succeeded = report.succeeded && task.output !== undefined;
    if (run.spec.boinc) run.slowStart.record(task, succeeded);
    if (succeeded) await run.complete(task);
    else run.ledger.fail(task, 'error', describeFailure(report, run.spec));
  }
  for (const [name, seconds] of request.remaining) {
    const found = findTask(project, caller, name);
    found?.run.progress.setRemaining(found.task, seconds);
  }
  for (const [name, { text }] of request.fractions) {
    const found = findTask(project, caller, name);
    found?.run.progress.setFraction(found.task, text);
  }
}

function assignWork(project: Project, account: AccountRecord, request: SchedulerRequest, hostId: number) {
  const { host } = request;
  const dispatches: Dispatch[] = [];
  const problems: string[] = [];
  const ofHost = (run: BatchRun) => [...run.runningTasks(account.name)].filter((task) => task.host === hostId);
  // The batch with the fewest running tasks goes first, so that batches share the hosts.
  const runs = [...project.runs.values()].filter(({ active }) => active);
  runs.sort((a, b) => a.ledger.running.size - b.ledger.running.size);
  const held = new Map(runs.map((run) => [run, ofHost(run)]));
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
    const platform = request.boincPlatforms.find((name) => platformOfBoinc(name) === match.platform) ?? '';
    const { program } = match;
    const own = held.get(run) ?? [];
    // These were in a reply that never arrived.
    const lost = own.filter((task) => !request.held.has(taskName(run, task)));
    for (const task of lost.slice(0, MAX_TASKS_PER_REPLY - dispatches.length))
      dispatches.push({ run, task, platform, program });
    const share = 1 / hostLimit(run.needs, host);
    // Without a wrapper nothing is queued, because queued tasks would fail during the backoff and lengthen it.
    let allowed = hasShell(program)
      ? room
      : Math.min(run.slowStart.limit(account.name, hostId, own, project.clock.now()), parallelTasks(run.needs, host)) -
        own.length;
    while (
      allowed-- > 0 &&
      (wantedSeconds > 0 || idleCpus > 0) &&
      load + share / 2 < 1 &&
      room > 0 &&
      dispatches.length < MAX_TASKS_PER_REPLY
    ) {
      const task = run.dispatcher.next(account.name, hostId, project.clock.now());
      if (!task) break;
      dispatches.push({ run, task, platform, program });
      wantedSeconds -= run.spec.estimatedSeconds * run.spec.cpus;
      idleCpus -= run.spec.cpus;
      load += share;
      room--;
    }
  }
  return { dispatches, problems, holds: load > 0 };
}
