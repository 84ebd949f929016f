import type { Pod } from '../../kube/api/core/v1.gen.ts';
import { agentNodes } from '../../kube/client/agent-nodes.ts';
import type { Informer } from '../../kube/client/informer.ts';
import { startConditionReporter } from '../../kube/client/node-condition.ts';
import { createEventRecorder } from '../../kube/client/recorder.ts';
import type { ComponentManager } from '../../kube/component-base/component.ts';
import { hostResolverIP } from '../../kube/component-base/service-addresses.ts';
import { run } from '../../lib/process/run.ts';
import { kernelNames } from '../../node/dataplane/names.ts';
import { dnsCacheAddresses, Enforcer, POLICY_CONDITION, removePolicyTable } from '../../node/network-policy/exports.ts';
import { deleteFlows } from '../../node/proxy/exports.ts';
import type { AgentContext } from './context.ts';

/** Starts NetworkPolicy enforcement, with the node's own credentials. If it is disabled, removes an earlier agent's rules. */
export async function startNodePolicy(
  context: AgentContext,
  nodePods: Informer<Pod>,
  manager: ComponentManager,
): Promise<Enforcer | undefined> {
  const component = 'network-policy';
  const { nodeName, clock } = context;
  const client = context.client.as(component);
  const common = {
    client,
    nodeName,
    nodes: agentNodes(context.informers),
    clock,
    log: context.log.child({ component }),
  };
  const recorder = manager.add('network-policy-events', createEventRecorder({ ...common, component, host: nodeName }));
  const { report } = manager.add('network-policy-condition', startConditionReporter(POLICY_CONDITION, common));
  const names = kernelNames(context.paths.clusterId);
  if (context.networkSettings.disabled.includes(component)) {
    await removePolicyTable(names, run);
    report(undefined);
    return undefined;
  }
  const enforcer = new Enforcer({
    ...common,
    names,
    hostResolverIP: hostResolverIP(context.serviceClusterIpRange),
    recorder,
    report,
    async deleteFlows(address) {
      await Promise.all(['--orig-src', '--reply-src'].map((field) => deleteFlows(run, [field, address])));
    },
    run,
  });
  const onPod = (...versions: Pod[]) => {
    if (versions.some((pod) => dnsCacheAddresses(pod).length > 0))
      enforcer.setDnsCacheIPs([...new Set(nodePods.store.list().flatMap(dnsCacheAddresses))].sort());
  };
  const stop = nodePods.addHandler({ onAdd: (pod) => onPod(pod), onUpdate: onPod, onDelete: (pod) => onPod(pod) });
  manager.add(component, enforcer);
  manager.defer('DNS cache addresses', stop);
  return enforcer;
}
