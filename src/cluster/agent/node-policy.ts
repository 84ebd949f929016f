import { nodes } from '../../api/core/v1.gen.ts';
import { createEventRecorder } from '../../client/recorder.ts';
import type { ComponentManager } from '../../component-base/component.ts';
import { kernelNames } from '../../dataplane/names.ts';
import { run } from '../../dataplane/run.ts';
import { startConditionReporter } from '../../network-policy/condition.ts';
import { Enforcer } from '../../network-policy/enforcer.ts';
import { deleteFlows } from '../../proxy/conntrack.ts';
import type { AgentContext } from './context.ts';

/** Starts NetworkPolicy enforcement, with the node's own credentials. */
export function startNodePolicy(context: AgentContext, manager: ComponentManager): Enforcer {
  const component = 'network-policy';
  const { nodeName, clock } = context;
  const client = context.client.as(component);
  const common = {
    client,
    nodeName,
    nodes: context.informers.informer(nodes),
    clock,
    log: context.log.child({ component }),
  };
  const recorder = manager.add('network-policy-events', createEventRecorder({ ...common, component, host: nodeName }));
  const { report } = manager.add('network-policy-condition', startConditionReporter(common));
  const enforcer = new Enforcer({
    ...common,
    names: kernelNames(context.paths.clusterId),
    recorder,
    report,
    async deleteFlows(address) {
      await Promise.all(['--orig-src', '--reply-src'].map((field) => deleteFlows(run, [field, address])));
    },
    run,
  });
  return manager.add(component, enforcer);
}
