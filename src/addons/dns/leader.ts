import { createEventRecorder } from '../../kube/client/recorder.ts';
import type { ServerAddonContext } from '../../kube/component-base/addon.ts';
import { ComponentManager, type Running } from '../../kube/component-base/component.ts';
import { startDnsPodsController } from './dns-pods.ts';
import { startDnsEndpointsController } from './endpoints-controller.ts';
import { startProblemReporter } from './problems.ts';

/** Reconciles the kube-dns Service and the DNS pods, and reports problems in the DNS ConfigMaps. */
export function startDnsLeader(context: ServerAddonContext): Running {
  const manager = new ComponentManager();
  const recorder = manager.add('recorder', createEventRecorder({ ...context, component: 'skiff-dns' }));
  manager.add('endpoints', startDnsEndpointsController(context));
  manager.add('pods', startDnsPodsController(context));
  manager.add('problems', startProblemReporter(context, recorder));
  return manager;
}
