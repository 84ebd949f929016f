import { statefulsets } from '../../../kube/api/apps/v1.gen.ts';
import { jobs } from '../../../kube/api/batch/v1.gen.ts';
import {
  events,
  limitranges,
  namespaces,
  nodes,
  pods,
  resourcequotas,
  serviceaccounts,
} from '../../../kube/api/core/v1.gen.ts';
import type { KubeObject } from '../../../kube/api/machinery/resource.ts';
import { runtimeclasses } from '../../../kube/api/node/v1.gen.ts';
import {
  deviceclasses,
  resourceclaims,
  resourceclaimtemplates,
  resourceslices,
} from '../../../kube/api/resource/v1.gen.ts';
import { priorityclasses } from '../../../kube/api/scheduling/v1.gen.ts';
import type { Informer, InformerFactory } from '../../../kube/client/informer.ts';
import type { EventRecorder } from '../../../kube/client/recorder.ts';
import type { AddonContext } from '../../../kube/component-base/addon.ts';
import type { ComponentManager } from '../../../kube/component-base/component.ts';
import { queueconfigurations } from '../api/configuration.ts';
import {
  admissionchecks,
  clusterqueues,
  cohorts,
  localqueues,
  resourceflavors,
  topologies,
  workloadpriorityclasses,
  workloads,
} from '../api/resources.ts';
import type { Setup } from '../model/setup.ts';
import type { Arrivals } from './arrivals.ts';
import type { QueueMetrics } from './metrics.ts';

export const openInformers = (factory: InformerFactory) => ({
  resourceflavors: factory.informer(resourceflavors),
  admissionchecks: factory.informer(admissionchecks),
  cohorts: factory.informer(cohorts),
  clusterqueues: factory.informer(clusterqueues),
  localqueues: factory.informer(localqueues),
  workloadpriorityclasses: factory.informer(workloadpriorityclasses),
  workloads: factory.informer(workloads),
  namespaces: factory.informer(namespaces),
  limitranges: factory.informer(limitranges),
  resourcequotas: factory.informer(resourcequotas),
  serviceaccounts: factory.informer(serviceaccounts),
  refusals: factory.informer(events, { fieldSelector: 'reason=FailedCreate,involvedObject.kind=Job' }),
  runtimeclasses: factory.informer(runtimeclasses),
  priorityclasses: factory.informer(priorityclasses),
  topologies: factory.informer(topologies),
  queueconfigurations: factory.informer(queueconfigurations),
  deviceclasses: factory.informer(deviceclasses),
  resourceclaims: factory.informer(resourceclaims),
  resourceclaimtemplates: factory.informer(resourceclaimtemplates),
  resourceslices: factory.informer(resourceslices),
  nodes: factory.informer(nodes),
  statefulsets: factory.informer(statefulsets),
  jobs: factory.informer(jobs),
  pods: factory.informer(pods),
});

export interface Context extends Omit<AddonContext, 'informers'> {
  /** Synced. */
  readonly informers: ReturnType<typeof openInformers>;
  readonly setup: Setup;
  readonly arrivals: Arrivals;
  readonly metrics: QueueMetrics;
  readonly recorder: EventRecorder;
  /** Stops what the controllers start. */
  readonly manager: ComponentManager;
}

/** Calls `listener` for every object now, and on each addition, deletion and update for which `matters` holds. */
export function watch<T extends KubeObject>(
  { manager }: Context,
  informer: Informer<T>,
  listener: (object: T) => void,
  matters: (before: T, after: T) => boolean = () => true,
): void {
  const onUpdate = (before: T, after: T) => matters(before, after) && listener(after);
  manager.defer(informer.type.resource, informer.addHandler({ onAdd: listener, onUpdate, onDelete: listener }));
}
