import { setCondition } from '../../../kube/api/machinery/conditions.ts';
import { formatTime } from '../../../kube/schema/scalars/time.ts';
import { type AccountScore, type Batch, type BatchPhase, type BatchStatus, RESTORED, STALLED } from '../api/batch.ts';
import type { BatchRun } from './batch-run.ts';
import type { Stall } from './review.ts';

const MAX_ACCOUNTS = 50;

const tasksOf = ({ credit, invalid, errors, timeouts, running }: AccountScore) =>
  credit + invalid + errors + timeouts + running;

function phaseOf({ files, ledger, cancelled }: BatchRun): BatchPhase {
  if (ledger.finished) return ledger.failed > 0 ? 'Failed' : 'Succeeded';
  if (cancelled) return 'Cancelled';
  return files.complete ? 'Running' : 'Uploading';
}

function messageFor(run: BatchRun, phase: BatchPhase): string | undefined {
  const { ledger, spec, files, mismatch } = run;
  if (phase === 'Uploading')
    return `${Math.floor(files.inputs.length / files.perUnit)} of ${spec.inputs} inputs are uploaded; if "skiff grid submit" has ended, delete the batch and submit it again`;
  if (phase === 'Failed')
    return `${ledger.failed} of ${spec.inputs} inputs failed; "skiff grid results" lists them, and "skiff grid retry" runs them again`;
  if (phase === 'Cancelled') return 'the batch was cancelled; hosts drop its tasks, and no volunteer is charged';
  if (phase !== 'Running') return undefined;
  if (ledger.running.size === 0 && ledger.submitted.size > 0)
    return `${ledger.submitted.size} outputs wait for the validator`;
  const error = ledger.validated === 0 && ledger.recentErrors.at(-1);
  const waiting =
    ledger.units.length < spec.inputs
      ? 'waiting for a host to ask for work'
      : `waiting for another account to take the remaining inputs (the quorum is ${spec.quorum})`;
  const reasons = [...(ledger.running.size > 0 ? [] : [waiting, mismatch]), error && `last error: ${error.message}`];
  return reasons.filter(Boolean).join('; ') || undefined;
}

export function statusOf(run: BatchRun): BatchStatus {
  const { ledger, files, active } = run;
  const phase = phaseOf(run);
  const message = messageFor(run, phase);
  const accounts = [...ledger.participants]
    .map(([name, { credit, invalid, errors, timeouts, running }]) => {
      return { name, credit, invalid, errors, timeouts, running: active ? running.size : 0 };
    })
    .sort((a, b) => tasksOf(b) - tasksOf(a) || a.name.localeCompare(b.name));
  const inputName = (unit: number) => files.nameOf(unit);
  const tasks = active ? run.progress.list(ledger.running, inputName) : [];
  return {
    phase,
    progress: `${ledger.validated}/${run.spec.inputs}`,
    ...(message && { message }),
    validated: ledger.validated,
    failed: ledger.failed,
    disputed: ledger.disputed.size,
    running: active ? ledger.running.size : 0,
    accounts: accounts.slice(0, MAX_ACCOUNTS),
    ...(tasks.length > 0 && { tasks }),
    ...(ledger.released.size > 0 && { released: [...ledger.released].map(([reason, tasks]) => ({ reason, tasks })) }),
    recentErrors: ledger.recentErrors.map(({ unit, ...error }) => ({
      input: inputName(unit),
      ...error,
    })),
  };
}

interface Faults {
  readonly stall?: Stall;
  readonly restoredAt?: number;
}

/** Adds the conditions that Jobs have, for `kubectl wait`, and one for each fault of the project. */
export function withConditions(
  status: BatchStatus,
  batch: Batch,
  now: number,
  { stall, restoredAt }: Faults = {},
): BatchStatus {
  const { phase, message = '' } = status;
  const holds = { Complete: phase === 'Succeeded', Failed: phase === 'Failed' || phase === 'Cancelled' };
  let conditions: BatchStatus['conditions'] = batch.status?.conditions?.filter(({ type }) => type !== STALLED || stall);
  for (const [type, value] of Object.entries(holds)) {
    const condition = { type, status: value ? 'True' : 'False', reason: phase, message: value ? message : '' };
    conditions = setCondition(conditions, condition, now);
  }
  if (restoredAt) {
    const text = `restored from a backup at ${formatTime(restoredAt)}; later results are computed again, and no volunteer is charged`;
    conditions = setCondition(conditions, { type: RESTORED, status: 'True', reason: RESTORED, message: text }, now);
  }
  if (!stall) return { ...status, conditions };
  return {
    ...status,
    message: stall.message,
    conditions: setCondition(conditions, { type: STALLED, status: 'True', ...stall }, now),
  };
}
