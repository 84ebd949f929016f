import { jobs } from '../../../kube/api/batch/v1.gen.ts';
import type { Client } from '../../../kube/client/client.ts';
import type { Batch } from '../api/batch.ts';
import { IDLE_PRIORITY } from '../api/names.ts';
import { outputPaths } from '../api/task-layout.ts';
import { type BatchJob, jobName } from './batch-job.ts';
import { EXIT, WORKER_SCRIPT } from './worker-script.ts';

const workersName = (batch: Batch) => jobName(batch, 'grid');

export function workersJob(batch: Batch, image: string): BatchJob {
  const { platforms, cpus, pods, deadlineSeconds } = batch.spec;
  return {
    name: workersName(batch),
    role: 'worker',
    subresource: 'workers',
    script: WORKER_SCRIPT,
    image,
    platforms,
    cpu: String(cpus),
    env: { GRID_DEADLINE: String(deadlineSeconds), GRID_OUTPUTS: outputPaths(batch.spec).join(' ') },
    priorityClassName: IDLE_PRIORITY,
    spec: {
      completionMode: 'Indexed',
      completions: pods,
      parallelism: pods,
      backoffLimitPerIndex: 6,
      podFailurePolicy: {
        rules: [
          { action: 'Ignore', onPodConditions: [{ type: 'DisruptionTarget', status: 'True' }] },
          { action: 'FailIndex', onExitCodes: { operator: 'In', values: [EXIT.misconfigured] } },
          { action: 'Ignore', onExitCodes: { operator: 'In', values: [EXIT.makeRoom] } },
        ],
      },
    },
  };
}

export const deleteWorkers = (client: Client, batch: Batch): Promise<void> =>
  client.resource(jobs).delete(batch.metadata.namespace ?? '', workersName(batch), { propagationPolicy: 'Background' });
