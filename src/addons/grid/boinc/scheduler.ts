import type { BatchRun } from '../project/batch-run.ts';
import type { Project } from '../project/project.ts';
import type { AccountRecord } from '../storage/accounts.ts';
import { assignWork } from './assignment.ts';
import { takeReports } from './reports.ts';
import type { SchedulerRequest } from './request.ts';
import type { CodeSigner } from './signing.ts';
import { findTask, parseName } from './task-files.ts';
import { type Dispatch, retirementXml, workXml } from './work-xml.ts';
import { element, fields, type Xml } from './xml.ts';

export const PROJECT_NAME = 'Skiff grid';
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
  const identity = project.hosts.identify(account.name, request.claim);
  const hostid = identity.isAssigned && identity.id;
  await takeReports(project, caller, request, identity.id);
  const blocked = new Set<BatchRun>();
  for (const run of project.runs.values()) if (run.active && !(await project.canStore(run))) blocked.add(run);
  const isRevoked = project.accounts.get(account.name)?.keyHash !== account.keyHash;
  if (isRevoked) return refusalReply('The account key is no longer valid.');
  const { dispatches, problems, holds } = assignWork(project, { account, request, identity, blocked });
  try {
    await project.flush();
  } catch {
    // The batch reports the cause. An HTTP error would double the client's backoff each time.
    const text = 'The server cannot write to its disk. Your tasks do not expire meanwhile.';
    const delays = { request_delay: POLL.other, next_rpc_delay: POLL.other };
    return element('scheduler_reply', [
      fields({ project_name: PROJECT_NAME, hostid, ...delays }),
      message(text, 'low'),
    ]);
  }

  // Release 0.2.0 ignores the query, so it can serve these transfers if an upgrade is undone.
  const transferUrl =
    ({ run, task }: Dispatch) =>
    (path: string) =>
      `${url}${project.accountToken(account)}/${path}?grant=${project.grant(account.name, run.uid, task.unit)}`;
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
      hostid,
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
    ...workXml(dispatches, transferUrl, signer),
  ]);
}
