// What the Jobs of a batch's worker pods and of its validator have in common.
import { type JobSpec, jobs } from '../../../kube/api/batch/v1.gen.ts';
import { type PodSpec, secrets } from '../../../kube/api/core/v1.gen.ts';
import type { Draft } from '../../../kube/api/machinery/resource.ts';
import type { Client } from '../../../kube/client/client.ts';
import { quantityUnits } from '../../../kube/schema/scalars/quantity.ts';
import { type Batch, batches } from '../api/batch.ts';
import type { WorkerAccess } from '../api/endpoints.ts';
import { ANY_PLATFORM } from '../api/platforms.ts';

/** Memory for the shell and curl. */
const OVERHEAD_BYTES = 32 * 2 ** 20;
const NOBODY = 65_534;

export interface BatchJob {
  readonly name: string;
  /** The container's name. */
  readonly role: 'worker' | 'validator';
  /** The subresource that gives the pods' credentials. */
  readonly subresource: 'workers' | 'validator';
  readonly script: string;
  readonly image: string;
  readonly platforms: readonly string[];
  readonly cpu: string;
  readonly env: Readonly<Record<string, string>>;
  readonly priorityClassName?: string;
  readonly spec: Omit<Draft<JobSpec>, 'template'>;
}

/** Short enough for the hostnames of an Indexed Job. */
export const jobName = ({ metadata: { name, uid } }: Batch, word: string): string =>
  `${name.slice(0, 40).replaceAll('.', '-')}-${word}-${uid.slice(0, 5)}`;

function podSpec({ spec: { memory } }: Batch, job: BatchJob, url: string): Draft<PodSpec> {
  const { platforms, image, role, cpu, priorityClassName } = job;
  const architectures = platforms.flatMap((platform) => /^linux\/(.+)/.exec(platform)?.[1] ?? []);
  const portable = platforms.includes(ANY_PLATFORM);
  if (!portable && architectures.length === 0) throw new Error('--pods needs a program for Linux');
  const matchExpressions = [{ key: 'kubernetes.io/arch', operator: 'In' as const, values: architectures }];
  const bytes = `${Math.ceil((quantityUnits(memory) + OVERHEAD_BYTES) / 2 ** 20)}Mi`;
  const env = { GRID_URL: url, GRID_SECRET: '/grid', HOME: '/work', ...job.env };
  return {
    restartPolicy: 'Never',
    priorityClassName,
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
        name: role,
        image,
        command: ['sh', `/grid/${role}.sh`],
        workingDir: '/work',
        env: Object.entries(env).map(([name, value]) => ({ name, value })),
        resources: { requests: { cpu, memory: bytes }, limits: { memory: bytes } },
        securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
        volumeMounts: [
          { name: 'grid', mountPath: '/grid', readOnly: true },
          { name: 'work', mountPath: '/work' },
        ],
      },
    ],
    volumes: [
      { name: 'grid', secret: { secretName: job.name } },
      { name: 'work', emptyDir: {} },
    ],
  };
}

/**
 * Creates a Job and its Secret with the user's own credentials, so that RBAC, quota and admission apply as to any Job.
 * The add-on itself may create no pods. Returns the Job's name.
 */
export async function createBatchJob(client: Client, batch: Batch, job: BatchJob, dryRun: boolean): Promise<string> {
  const { apiVersion, kind, metadata: owner } = batch;
  const { namespace = '', uid } = owner;
  const api = client.resource(batches);
  const access = await api.createSubresource<object, WorkerAccess>(namespace, owner.name, job.subresource, {});
  const metadata = { name: job.name, ownerReferences: [{ apiVersion, kind, name: owner.name, uid }] };
  const stringData = { token: access.token, 'ca.crt': access.certificateAuthority, [`${job.role}.sh`]: job.script };
  await client.resource(secrets).create(namespace, { metadata, stringData }, { dryRun });
  const spec = { ...job.spec, template: { spec: podSpec(batch, job, access.url) } };
  await client.resource(jobs).create(namespace, { metadata, spec }, { dryRun });
  return metadata.name;
}
