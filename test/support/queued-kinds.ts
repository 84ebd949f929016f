import { jobsets } from '../../src/addons/queues/api/jobset.ts';
import { ELASTIC_ANNOTATION, QUEUE_LABEL } from '../../src/addons/queues/api/names.ts';
import { customresourcedefinitions } from '../../src/kube/api/apiextensions/v1.gen.ts';
import { deployments, statefulsets } from '../../src/kube/api/apps/v1.gen.ts';
import { jobs } from '../../src/kube/api/batch/v1.gen.ts';
import { pods } from '../../src/kube/api/core/v1.gen.ts';
import type { ResourceType } from '../../src/kube/api/machinery/resource.ts';
import type { Client } from '../../src/kube/client/client.ts';
import { defineCrd, schema } from '../../src/kube/component-base/crd-schema.ts';
import { waitUntilEstablished } from '../../src/kube/component-base/install-crds.ts';
import { realClock } from '../../src/lib/async/clock.ts';
import { podSpec, type Team } from './queues.ts';

export const NAME = 'work';

/** Creates and inspects an object named `NAME`, with one pod of one CPU. */
export interface QueuedKind {
  readonly name: string;
  readonly type: ResourceType;
  create(team: Team, labels?: Record<string, string>): Promise<unknown>;
  isRunning(team: Team): Promise<boolean>;
}

const cpu = { cpu: '1' };
const metadataWith = (labels = {}) => ({ name: NAME, labels: { [QUEUE_LABEL]: 'queue', ...labels } });
const isRunning = async (team: Team) => (await team.pods()).some(({ status }) => status.phase === 'Running');
const selected = { app: NAME };
const app = {
  replicas: 1,
  selector: { matchLabels: selected },
  template: { metadata: { labels: selected }, spec: podSpec(cpu, { restartPolicy: 'Always' }) },
};
const kind = (name: string, type: ResourceType, create: QueuedKind['create']) => ({ name, type, create, isRunning });

export const statefulSetKind = kind('StatefulSet', statefulsets, ({ client, name }, labels) =>
  client.resource(statefulsets).create(name, { metadata: metadataWith(labels), spec: app }),
);

export const queuedKinds: readonly QueuedKind[] = [
  kind('Job', jobs, (team, labels) => team.submit(NAME, cpu, { labels })),
  kind('elastic Job', jobs, (team, labels) =>
    team.submit(NAME, cpu, { labels, annotations: { [ELASTIC_ANNOTATION]: 'true' } }),
  ),
  kind('pod', pods, (team, labels) => team.createPod(NAME, cpu, { labels })),
  kind('pod group', pods, (team, labels) => team.createPod(NAME, cpu, { labels, group: ['group', 1] })),
  statefulSetKind,
  kind('Deployment', deployments, ({ client, name }, labels) =>
    client.resource(deployments).create(name, { metadata: metadataWith(labels), spec: app }),
  ),
  {
    ...kind('JobSet', jobsets, ({ client, name }, labels) => {
      const replicatedJobs = [{ name: 'a', template: { spec: { template: { spec: podSpec(cpu) } } } }];
      return client.resource(jobsets).create(name, { metadata: metadataWith(labels), spec: { replicatedJobs } });
    }),
    // No JobSet controller runs.
    isRunning: async ({ client, name }) => !(await client.resource(jobsets).get(name, NAME)).spec.suspend,
  },
];

export async function defineJobSets(client: Client): Promise<void> {
  const anything = { type: 'object', ...schema.any() };
  const crd = defineCrd(jobsets, { description: '', properties: { spec: anything, status: anything } });
  await client.resource(customresourcedefinitions).create('', crd);
  await waitUntilEstablished(client, crd.metadata.name, realClock);
}
