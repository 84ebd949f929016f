import { createEventRecorder } from '../../../kube/client/recorder.ts';
import type { AddonContext, ServerServices } from '../../../kube/component-base/addon.ts';
import { ComponentManager, type Running } from '../../../kube/component-base/component.ts';
import { crdInformer } from '../../../kube/component-base/optional-informer.ts';
import { FIELD_MANAGER } from '../api/names.ts';
import { install } from '../install/install.ts';
import { setupFrom } from '../model/setup.ts';
import { AdmissionController } from './admission.ts';
import { Arrivals } from './arrivals.ts';
import { openInformers } from './context.ts';
import { QueueMetrics } from './metrics.ts';
import { startSourceControllers } from './sources.ts';
import { startStatusController } from './status.ts';

export function startQueues(addon: AddonContext & Pick<ServerServices, 'metrics'>): Promise<Running> {
  const { client, clock, log, informers: factory } = addon;
  return ComponentManager.run(async (manager) => {
    await install(client, clock);
    const informers = openInformers(factory);
    await Promise.all([...Object.values(informers), crdInformer(addon)].map(({ hasSynced }) => hasSynced));
    const recorder = manager.add('recorder', createEventRecorder({ client, component: FIELD_MANAGER, clock, log }));
    const setup = setupFrom((type) => factory.informer(type).store);
    const hasQueue = (name: string) => setup.clusterqueues.get('', name) !== undefined;
    const metrics = manager.add('metrics', new QueueMetrics(addon.metrics, hasQueue));
    const arrivals = manager.add('arrivals', new Arrivals(clock));
    const context = { client, clock, log, informers, setup, arrivals, metrics, recorder, manager };
    startStatusController(context, new AdmissionController(context));
    startSourceControllers(context, addon);
    return manager;
  });
}
