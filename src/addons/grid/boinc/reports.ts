// What a scheduler request says about the tasks that its host has had.
import { faults } from '../core/deadlines.ts';
import { uploadedFile } from '../core/quorum.ts';
import type { Caller, Project } from '../project/project.ts';
import type { Report, SchedulerRequest } from './request.ts';
import { describeFailure } from './task-errors.ts';
import { type Assignment, findTask, outputName } from './task-files.ts';

/** The client's exit statuses. */
const ABORTED_BY_PROJECT = '202';
/** A failed download, a failed upload, and a task that had not started at its deadline. */
const HELD_UP = ['-186', '-187', '200'];

/** Why a task that has no result is not the volunteer's failure, if it is not. */
function excuse({ run, task }: Assignment, { status, uploads }: Report): string | undefined {
  const isLost = (index: number) => uploads.includes(outputName(run, task, index)) && !uploadedFile(task, index);
  // A journal without an origin does not show that it was copied back.
  if (run.outputPaths.keys().some(isLost))
    return run.restoredAt > 0 ? faults.Restored : 'the server lacked an output that the host had uploaded';
  if (status === ABORTED_BY_PROJECT) return 'the server had told the host to drop the task';
  return HELD_UP.includes(status) ? run.deadlines.excuse(task) : undefined;
}

async function takeReport(found: Assignment, report: Report, hostId: number): Promise<void> {
  const { run, task } = found;
  const succeeded = report.succeeded && task.output !== undefined;
  const reason = succeeded ? undefined : excuse(found, report);
  if (reason) {
    // After a restore, the name may be that of a new task on another of the account's hosts.
    if (task.host === hostId) run.ledger.release(task, reason);
    return;
  }
  if (run.spec.boinc) run.slowStart.record(task, succeeded);
  if (succeeded) return run.complete(task);
  const missing = run.outputPaths.findIndex((_, index) => !uploadedFile(task, index));
  run.ledger.fail(task, 'error', describeFailure(report, run.spec, missing));
}

export async function takeReports(
  project: Project,
  caller: Caller,
  request: SchedulerRequest,
  hostId: number,
): Promise<void> {
  for (const report of request.reports) {
    const found = findTask(project, caller, report.name);
    if (found) await takeReport(found, report, hostId);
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
