/** Seeded pods: a combination of the features in `features/`, and then a few edits that the type model guides. */

import { type Pod, pods } from '../../src/kube/api/core/v1.gen.ts';
import { allContainers } from '../../src/kube/api/helpers/pod-containers.ts';
import { ApiError } from '../../src/kube/api/machinery/errors.ts';
import { modelOf } from '../../src/kube/api/model.ts';
import type { Client } from '../../src/kube/client/client.ts';
import type { JsonObject } from '../../src/kube/schema/json/json.ts';
import { quantityMillis, quantityUnits } from '../../src/kube/schema/scalars/quantity.ts';
import { startSkiff } from '../controller-differential/skiff.ts';
import { Editor, withoutEmpty } from '../differential/edits.ts';
import { valueAt } from '../differential/json-paths.ts';
import { Chance } from '../fuzz/chance.ts';
import type { Case } from './case.ts';
import { type Admit, Draft, type DraftContainer, type Role } from './features/draft.ts';
import { addEnvironment } from './features/environment.ts';
import { addContainerSecurity, addIdentity, addPodSecurity, addResources } from './features/isolation.ts';
import { addLifecycle, addPodLifecycle } from './features/lifecycle.ts';
import { objectsFor } from './features/objects.ts';
import { stepsFor } from './features/steps.ts';
import { addVolumes, HOST_PATHS } from './features/volumes.ts';
import { imageName, RUN } from './images.ts';
import { MINOR } from './node.ts';

/** Most of a pod's cost is that of its containers. */
const shapes: readonly (readonly Role[])[] = [
  ...Array.from({ length: 14 }, (): Role[] => ['main']),
  ['main', 'main'],
  ['init', 'main'],
  ['init', 'main'],
  ['sidecar', 'main'],
  ['sidecar', 'init', 'main'],
  ['sidecar', 'sidecar', 'main'],
];
const EDITS = 4;

/** The editor leaves these alone: they hold the containers' behaviour, or no kubelet reads them. */
const PROTECTED =
  'name image command ports restartPolicy livenessProbe readinessProbe startupProbe lifecycle terminationMessagePath';
const UNEDITED_SPEC =
  'restartPolicy terminationGracePeriodSeconds activeDeadlineSeconds nodeName schedulingGates resourceClaims ephemeralContainers';

const LOCAL_VOLUMES = new Set('name emptyDir configMap secret downwardAPI projected hostPath'.split(' '));

/** Whether the pod stays on the private host, and can start without being starved. */
function isFit(pod: Pod): boolean {
  const { spec } = pod;
  const isLocal = (spec.volumes ?? []).every(
    (volume) =>
      Object.keys(volume).every((key) => LOCAL_VOLUMES.has(key)) &&
      (volume.hostPath?.path.startsWith(`${HOST_PATHS}/`) ?? true),
  );
  const isUsable = (amount: number, least: number) => amount === 0 || amount >= least;
  const hasRoom = [spec, ...allContainers(pod)].every(({ resources: { limits = {}, requests = {} } = {} }) => {
    const cpu = quantityMillis(requests.cpu);
    return (
      isUsable(quantityUnits(limits.memory), 48 << 20) &&
      isUsable(quantityMillis(limits.cpu), 100) &&
      isUsable(quantityUnits(limits['ephemeral-storage']), 1 << 20) &&
      (cpu <= 250 || cpu >= 1_000_000)
    );
  });
  const isSizedWell = (spec.volumes ?? []).every(({ emptyDir }) =>
    isUsable(quantityUnits(emptyDir?.sizeLimit), 1 << 20),
  );
  return isLocal && hasRoom && isSizedWell;
}

/** Returns the pod with its defaults, or the server's refusal. */
export function dryRun(client: Client, pod: JsonObject): Promise<Pod | ApiError> {
  const draft = JSON.parse(JSON.stringify(pod));
  return client
    .resource(pods)
    .create('default', draft, { dryRun: true, fieldValidation: 'Strict' })
    .catch((error: unknown) => {
      if (error instanceof ApiError) return error;
      throw error;
    });
}

async function editByModel(draft: Draft): Promise<void> {
  const schema = modelOf(MINOR).type('core/v1.Pod');
  const editor = new Editor(draft.chance, schema, new Map());
  const fixed = (pod: unknown) =>
    JSON.stringify([
      ...['finalizers', 'ownerReferences', 'deletionTimestamp', 'generateName', 'resourceVersion'].map((field) =>
        valueAt(pod, ['metadata', field]),
      ),
      ...UNEDITED_SPEC.split(' ').map((field) => valueAt(pod, ['spec', field])),
      ...['containers', 'initContainers'].map((list) =>
        valueAt(pod, ['spec', list, draft.containers.filter(({ path }) => path[1] === list).length]),
      ),
      ...draft.containers.flatMap(({ path }) => PROTECTED.split(' ').map((field) => valueAt(pod, [...path, field]))),
    ]);
  for (let n = 0; n < EDITS; n++) {
    const edited = withoutEmpty(schema, editor.edit(draft.pod, /^spec\./));
    if (fixed(edited) === fixed(draft.pod)) await draft.replace(edited);
  }
}

async function generateCase(admit: Admit, seed: number): Promise<Case> {
  const chance = new Chance(seed);
  const id = String(seed);
  const roles = chance.pick(shapes);
  const initCount = roles.indexOf('main');
  const containers = roles.map(
    (role, i): DraftContainer => ({
      name: `${role}${i}`,
      role,
      path: role === 'main' ? ['spec', 'containers', i - initCount] : ['spec', 'initContainers', i],
      port: 4000 + (seed % 600) * 40 + i * 10,
      words: [],
    }),
  );
  const specs = containers.map(({ name, role }) => ({
    name,
    image: imageName('root'),
    ...(role === 'sidecar' && { restartPolicy: 'Always' }),
  }));
  const spec = {
    automountServiceAccountToken: false,
    ...(initCount > 0 && { initContainers: specs.slice(0, initCount) }),
    containers: specs.slice(initCount),
  };
  const draft = new Draft(chance, admit, { metadata: { name: 'pod' }, spec }, containers);
  for (const add of [addIdentity, addPodSecurity, addResources, addPodLifecycle]) await add(draft);
  for (const container of containers) {
    await addEnvironment(draft, container);
    await addContainerSecurity(draft, container);
    await addLifecycle(draft, container, id);
  }
  await addVolumes(draft, id);
  if (chance.oneIn(2)) await editByModel(draft);
  for (const container of containers) await setBehaviour(draft, container);
  const objects = objectsFor(draft.pod, chance.oneIn(8) ? chance.pick([1, 4, 5]) : 0);
  return { id, namespace: `case-${seed}`, objects, pod: draft.pod, steps: stepsFor(draft, objects) };
}

async function setBehaviour(draft: Draft, { path, role, words }: DraftContainer): Promise<void> {
  const messagePath = draft.get(...path, 'terminationMessagePath');
  // A container that reports at its start would see more or less of what its siblings' starts create.
  const hasRivals = role !== 'init' && draft.containers.length > 1 && words.some((word) => word.startsWith('exit='));
  const behaviour = [
    'run',
    ...words,
    ...(hasRivals ? ['shallow'] : []),
    ...(messagePath ? [`path=${messagePath}`] : []),
  ].join();
  const args = draft.get(...path, 'args');
  if (draft.chance.oneIn(4)) await draft.set([...path, 'args'], [behaviour, ...(Array.isArray(args) ? args : [])]);
  else
    await draft.set(
      [...path, 'command'],
      [draft.pick([RUN], [RUN, RUN, '/missing']), behaviour, ...draft.times([0, 0, 1], () => '$(A)')],
    );
}

export async function generate(seeds: readonly number[]): Promise<Case[]> {
  await using skiff = await startSkiff(MINOR, 0);
  // Pods need the default ServiceAccount.
  await skiff.settle(() => 0);
  const admit: Admit = async (pod) => {
    const stored = await dryRun(skiff.client, pod);
    return !(stored instanceof ApiError) && isFit(stored) ? stored : undefined;
  };
  const cases: Case[] = [];
  for (const seed of seeds) cases.push(await generateCase(admit, seed));
  return cases;
}
