import type { Batch } from '../api/batch.ts';
import { type BatchJob, jobName } from './batch-job.ts';
import { EXIT, VALIDATOR_SCRIPT } from './worker-script.ts';

/** `platform` is the validator's. */
export function validatorJob(batch: Batch, image: string, platform: string): BatchJob {
  const { validator, executables = [] } = batch.spec;
  return {
    name: jobName(batch, 'validator'),
    role: 'validator',
    subresource: 'validator',
    script: VALIDATOR_SCRIPT,
    image,
    platforms: [platform],
    cpu: '100m',
    env: { GRID_TIMEOUT: String(validator?.timeoutSeconds), GRID_EXECUTABLES: executables.join(' ') },
    spec: {
      // A volunteer's output may exhaust the pod's memory, and must not end the Job by doing so a few times.
      backoffLimit: 1000,
      podFailurePolicy: {
        rules: [
          { action: 'Ignore', onPodConditions: [{ type: 'DisruptionTarget', status: 'True' }] },
          { action: 'FailJob', onExitCodes: { operator: 'In', values: [EXIT.misconfigured] } },
        ],
      },
    },
  };
}
