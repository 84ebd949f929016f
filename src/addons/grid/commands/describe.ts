// Texts about batches that the command line and the dashboard share.

import { findCondition } from '../../../kube/api/machinery/conditions.ts';
import { formatDuration, humanDuration } from '../../../kube/schema/scalars/duration.ts';
import { type Batch, type BatchSpec, RESTORED, type TaskProgress } from '../api/batch.ts';

function describeValidation({ quorum, relativeTolerance, absoluteTolerance, validator }: BatchSpec): string {
  if (validator)
    return `the project's validator${quorum > 1 ? `, by which ${quorum} accounts agree` : ' checks one result for each input'}`;
  if (quorum === 1) return 'none: one result for each input';
  const tolerances = [
    ...(relativeTolerance > 0 ? [`${relativeTolerance} relative`] : []),
    ...(absoluteTolerance > 0 ? [`${absoluteTolerance} absolute`] : []),
  ];
  return `${quorum} accounts agree ${tolerances.length > 0 ? `within ${tolerances.join(' or ')}` : 'exactly'}`;
}

export function describeProgress({ spec, status }: Batch): string {
  const { validated = 0, failed = 0, disputed = 0, running = 0 } = status ?? {};
  const counts = Object.entries({ failed, disputed, 'tasks running': running }).filter(([, count]) => count > 0);
  return [`${validated} of ${spec.inputs} validated`, ...counts.map(([what, count]) => `${count} ${what}`)].join(', ');
}

export const TASK_COLUMNS = ['Input', 'Account', 'Done', 'Remaining'];

export const taskRow = ({ input, account, percent, remainingSeconds, message }: TaskProgress): string[] => [
  input,
  account,
  message ?? (percent === undefined ? '-' : `${percent}%`),
  remainingSeconds === undefined ? '-' : humanDuration(remainingSeconds * 1000),
];

export function batchFacts(batch: Batch): (readonly [name: string, value: string])[] {
  const { spec, status } = batch;
  const facts: (readonly [string, string | undefined])[] = [
    ['Phase', [status?.phase ?? 'Uploading', status?.message].filter(Boolean).join(': ')],
    ['Progress', describeProgress(batch)],
    ['Restored', findCondition(status?.conditions, RESTORED)?.message],
    ['Reissued', status?.released?.map(({ reason, tasks }) => `${tasks} because ${reason}`).join('; ')],
    ['Validation', describeValidation(spec)],
    ['Input files', spec.inputFiles?.join(', ')],
    ['Output files', spec.outputFiles?.join(', ')],
    ['Platforms', spec.platforms.join(', ')],
    ['Task', `${spec.cpus} CPU, ${spec.memory} memory, ${spec.disk} disk, output up to ${spec.maxOutput}`],
    ['GPU', spec.gpu && [spec.gpu.type, spec.gpu.memory].filter(Boolean).join(' with ')],
    ['Deadline', formatDuration(BigInt(spec.deadlineSeconds) * 1_000_000_000n)],
  ];
  return facts.flatMap(([name, value]) => (value ? [[name, value] as const] : []));
}
