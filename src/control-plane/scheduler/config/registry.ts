import type { FieldErrorList } from '../../../kube/api/validation/values.ts';
import type { Path } from '../../../kube/schema/errors/field-error.ts';
import type { AnyPlugin, Handle, PluginFactory } from '../framework/types.ts';
import { balancedAllocation } from '../plugins/balanced-allocation.ts';
import { defaultBinder } from '../plugins/default-binder.ts';
import { DefaultPreemption } from '../plugins/default-preemption.ts';
import { dynamicResources } from '../plugins/dynamic-resources.ts';
import { gangScheduling } from '../plugins/gang-scheduling.ts';
import { imageLocality } from '../plugins/image-locality.ts';
import { interPodAffinity } from '../plugins/inter-pod-affinity.ts';
import { nodeAffinity } from '../plugins/node-affinity.ts';
import { nodeDeclaredFeatures } from '../plugins/node-declared-features.ts';
import { nodeName } from '../plugins/node-name.ts';
import { nodePorts } from '../plugins/node-ports.ts';
import { nodeResourcesFit } from '../plugins/node-resources-fit.ts';
import { nodeUnschedulable } from '../plugins/node-unschedulable.ts';
import { nodeVolumeLimits } from '../plugins/node-volume-limits.ts';
import { podTopologySpread } from '../plugins/pod-topology-spread.ts';
import { prioritySort } from '../plugins/priority-sort.ts';
import { schedulingGates } from '../plugins/scheduling-gates.ts';
import { taintToleration } from '../plugins/taint-toleration.ts';
import { volumeBinding } from '../plugins/volume-binding.ts';
import { volumeRestrictions } from '../plugins/volume-restrictions.ts';
import { volumeZone } from '../plugins/volume-zone.ts';
import {
  type ArgsReader,
  balancedAllocationArgs,
  defaultPreemptionArgs,
  dynamicResourcesArgs,
  interPodAffinityArgs,
  nodeAffinityArgs,
  nodeResourcesFitArgs,
  podTopologySpreadArgs,
  volumeBindingArgs,
} from './plugin-args.ts';

/** Reads a plugin's arguments, as `ArgsReader` does; undefined for the defaults. */
export type ConfigurePlugin = (args: unknown, path: Path, found: FieldErrorList) => PluginFactory;

const withoutArgs = new WeakSet<ConfigurePlugin>();

function plain(make: PluginFactory): ConfigurePlugin {
  const configure = () => make;
  withoutArgs.add(configure);
  return configure;
}

const withArgs =
  <Args>(read: ArgsReader<Args>, make: (handle: Handle, args: Args) => AnyPlugin): ConfigurePlugin =>
  (value, path, found) => {
    const args = read(value, path, found);
    return (handle) => make(handle, args);
  };

/** All built-in plugins by name. The default set is in config/plugin-sets.ts. */
export const registry: ReadonlyMap<string, ConfigurePlugin> = new Map(
  Object.entries({
    SchedulingGates: plain(() => schedulingGates),
    PrioritySort: plain(() => prioritySort),
    NodeUnschedulable: plain(() => nodeUnschedulable),
    NodeName: plain(() => nodeName),
    TaintToleration: plain(() => taintToleration),
    NodeAffinity: withArgs(nodeAffinityArgs, (_, args) => nodeAffinity(args)),
    NodePorts: plain(() => nodePorts),
    NodeResourcesFit: withArgs(nodeResourcesFitArgs, (_, args) => nodeResourcesFit(args)),
    VolumeRestrictions: plain(volumeRestrictions),
    NodeVolumeLimits: plain(nodeVolumeLimits),
    VolumeBinding: withArgs(volumeBindingArgs, volumeBinding),
    VolumeZone: plain(volumeZone),
    PodTopologySpread: withArgs(podTopologySpreadArgs, podTopologySpread),
    InterPodAffinity: withArgs(interPodAffinityArgs, interPodAffinity),
    DynamicResources: withArgs(dynamicResourcesArgs, dynamicResources),
    DefaultPreemption: withArgs(defaultPreemptionArgs, (handle, args) => new DefaultPreemption(handle, args)),
    NodeResourcesBalancedAllocation: withArgs(balancedAllocationArgs, (_, args) => balancedAllocation(args)),
    ImageLocality: plain(imageLocality),
    DefaultBinder: plain(defaultBinder),
    NodeDeclaredFeatures: plain(() => nodeDeclaredFeatures),
    // It only switches resize-preemption.ts on.
    DeferredPodScheduling: plain(() => ({ name: 'DeferredPodScheduling' })),
    GangScheduling: plain(gangScheduling),
  }),
);

export function takesArgs(plugin: string): boolean {
  const configure = registry.get(plugin);
  return configure !== undefined && !withoutArgs.has(configure);
}
