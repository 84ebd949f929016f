import { limitranges, namespaces, resourcequotas, serviceaccounts } from '../../../kube/api/core/v1.gen.ts';
import type { KubeObject, ResourceType } from '../../../kube/api/machinery/resource.ts';
import { runtimeclasses } from '../../../kube/api/node/v1.gen.ts';
import {
  deviceclasses,
  resourceclaims,
  resourceclaimtemplates,
  resourceslices,
} from '../../../kube/api/resource/v1.gen.ts';
import { priorityclasses } from '../../../kube/api/scheduling/v1.gen.ts';
import type { Lister } from '../../../kube/client/store.ts';
import { parseDuration } from '../../../kube/schema/scalars/duration.ts';
import { CONFIGURATION_NAME, queueconfigurations, type Settings } from '../api/configuration.ts';
import { admissionchecks, clusterqueues, cohorts, localqueues, resourceflavors, topologies } from '../api/resources.ts';

export type Objects<T extends KubeObject> = Pick<Lister<T>, 'get' | 'list'>;

/** Collects everything besides Workloads that admission depends on. */
export const setupFrom = (read: <T extends KubeObject>(type: ResourceType<T>) => Objects<T>) => ({
  resourceflavors: read(resourceflavors),
  topologies: read(topologies),
  admissionchecks: read(admissionchecks),
  cohorts: read(cohorts),
  clusterqueues: read(clusterqueues),
  localqueues: read(localqueues),
  queueconfigurations: read(queueconfigurations),
  namespaces: read(namespaces),
  limitranges: read(limitranges),
  resourcequotas: read(resourcequotas),
  serviceaccounts: read(serviceaccounts),
  priorityclasses: read(priorityclasses),
  runtimeclasses: read(runtimeclasses),
  deviceclasses: read(deviceclasses),
  resourceclaims: read(resourceclaims),
  resourceclaimtemplates: read(resourceclaimtemplates),
  resourceslices: read(resourceslices),
});

export type Setup = ReturnType<typeof setupFrom>;

const DEFAULTS: Settings = {};

export const settingsOf = (setup: Setup): Settings =>
  setup.queueconfigurations.get('', CONFIGURATION_NAME)?.spec ?? DEFAULTS;

export const durationMs = (text: string): number => Number(parseDuration(text) / 1_000_000n);

/** The node labels of a flavor's topology from the top down, if it has one. */
export function levelsOf(flavor: string, setup: Setup): string[] | undefined {
  const name = setup.resourceflavors.get('', flavor)?.spec?.topologyName;
  return name ? setup.topologies.get('', name)?.spec.levels.map(({ nodeLabel }) => nodeLabel) : undefined;
}
