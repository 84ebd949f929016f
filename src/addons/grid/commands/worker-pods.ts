import { jobs } from '../../../kube/api/batch/v1.gen.ts';
import { type PodSpec, secrets } from '../../../kube/api/core/v1.gen.ts';
import type { Draft } from '../../../kube/api/machinery/resource.ts';
import type { Client } from '../../../kube/client/client.ts';
import { quantityUnits } from '../../../kube/schema/scalars/quantity.ts';
import { type Batch, batches } from '../api/batch.ts';
import type { WorkerAccess } from '../api/endpoints.ts';
import { IDLE_PRIORITY } from '../api/names.ts';
import { ANY_PLATFORM } from '../api/platforms.ts';
import { outputPaths } from '../api/task-layout.ts';
import { EXIT, WORKER_SCRIPT } from './worker-script.ts';

/** Memory for the shell and curl. */
const OVERHEAD_BYTES = 32 * 2 ** 20;
const NOBODY = 65_534;

/** Short enough for the hostnames of an Indexed Job. */
const workersName = ({ metadata: { name, uid } }: Batch) =>
  `${name.slice(0, 40).replaceAll('.', '-')}-grid-${uid.slice(0, 5)}`;

function podSpec(batch: Batch, image: string, url: string): Draft<PodSpec> {
  const { platforms, cpus, memory, deadlineSeconds } = batch.spec;
  const architectures = platforms.flatMap((platform) => /^linux\/(.+)/.exec(platform)?.[1] ?? []);
  const portable = platforms.includes(ANY_PLATFORM);
  if (!portable && architectures.length === 0) throw new Error('--pods needs a program for Linux');
  const matchExpressions = [{ key: 'kubernetes.io/arch', operator: 'In' as const, values: architectures }];
  const bytes = `${Math.ceil((quantityUnits(memory) + OVERHEAD_BYTES) / 2 ** 20)}Mi`;
  const env = {
    GRID_URL: url,
    GRID_SECRET: '/grid',
    GRID_DEADLINE: String(deadlineSeconds),
    GRID_OUTPUTS: outputPaths(batch.spec).join(' '),
    HOME: '/work',
  };
  return {
    restartPolicy: 'Never',
    priorityClassName: IDLE_PRIORITY,
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    terminationGracePeriodSeconds: 2,
    affinity: portable
      ? undefined
      : {
          nodeAffinity: {
            requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [{ matchExpressions }] },
          },
        },
    securityContext: {
      runAsNonRoot: true,
      runAsUser: NOBODY,
      runAsGroup: NOBODY,
      seccompProfile: { type: 'RuntimeDefault' },
    },
    containers: [
      {
        name: 'worker',
        image,
        command: ['sh', '/grid/worker.sh'],
        workingDir: '/work',
        env: Object.entries(env).map(([name, value]) => ({ name, value })),
        resources: { requests: { cpu: String(cpus), memory: bytes }, limits: { memory: bytes } },
        securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
        volumeMounts: [
          { name: 'grid', mountPath: '/grid', readOnly: true },
          { name: 'work', mountPath: '/work' },
        ],
      },
    ],
    volumes: [
      { name: 'grid', secret: { secretName: workersName(batch) } },
      { name: 'work', emptyDir: {} },
    ],
  };
}

/**
 * Creates a batch's worker Job with the user's own credentials, so that RBAC, quota and admission apply as to any Job.
 * The add-on itself may create no pods. Returns the Job's name.
 */
export async function createWorkers(client: Client, batch: Batch, image: string, dryRun: boolean): Promise<string> {
  const { apiVersion, kind, metadata: owner, spec } = batch;
  const { namespace = '', uid } = owner;
  const api = client.resource(batches);
  const access = await api.createSubresource<object, WorkerAccess>(namespace, owner.name, 'workers', {});
  const metadata = { name: workersName(batch), ownerReferences: [{ apiVersion, kind, name: owner.name, uid }] };
  const stringData = { token: access.token, 'ca.crt': access.certificateAuthority, 'worker.sh': WORKER_SCRIPT };
  await client.resource(secrets).create(namespace, { metadata, stringData }, { dryRun });
  await client.resource(jobs).create(
    namespace,
    {
      metadata,
      spec: {
        completionMode: 'Indexed',
        completions: spec.pods,
        parallelism: spec.pods,
        backoffLimitPerIndex: 6,
        podFailurePolicy: {
          rules: [
            { action: 'Ignore', onPodConditions: [{ type: 'DisruptionTarget', status: 'True' }] },
            { action: 'FailIndex', onExitCodes: { operator: 'In', values: [EXIT.misconfigured] } },
            { action: 'Ignore', onExitCodes: { operator: 'In', values: [EXIT.makeRoom] } },
          ],
        },
        template: { spec: podSpec(batch, image, access.url) },
      },
    },
    { dryRun },
  );
  return metadata.name;
}

export const deleteWorkers = (client: Client, batch: Batch): Promise<void> =>
  client.resource(jobs).delete(batch.metadata.namespace ?? '', workersName(batch), { propagationPolicy: 'Background' });
