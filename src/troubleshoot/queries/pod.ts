import {
  Cache,
  compileProfile,
  createHandle,
  createProfile,
  defaultConfiguration,
  defaultProfile,
  Extenders,
  explainPlacement,
  type NodeResult,
  type Profile,
  type ProfileConfiguration,
  podInfo,
  readSchedulerConfiguration,
  type SchedulerConfiguration,
  WaitingPods,
  withExtenderResults,
} from '../../control-plane/scheduler/exports.ts';
import { namespaces, nodes, type Pod, pods } from '../../kube/api/core/v1.gen.ts';
import { isPodTerminal } from '../../kube/api/helpers/pod-status.ts';
import type { Client } from '../../kube/client/client.ts';
import { readClusterMinor } from '../../kube/client/cluster-version.ts';
import { InformerFactory } from '../../kube/client/informer.ts';
import type { EventRecorder } from '../../kube/client/recorder.ts';
import type { Clock } from '../../lib/async/clock.ts';
import { messageOf } from '../../lib/errors/message-of.ts';
import { silent as log } from '../../lib/log.ts';
import { readSettings } from '../../machine/state/data-dir/settings.ts';
import { describePlacement, rejectionText } from './placement-text.ts';

export interface ExplainPodOptions {
  readonly configuration?: SchedulerConfiguration;
  /** False: the configuration's extenders are not called. */
  readonly extenders?: boolean;
  /** Every node is listed, not only the first twenty. */
  readonly all?: boolean;
}

/** The configuration from --config, or else the one that `skiff up` stored in the data directory. */
export function schedulerConfigurationOf(flags: {
  readonly config?: string;
  readonly kubeconfig?: string;
  readonly dataDir: string;
}): SchedulerConfiguration {
  if (flags.config) return readSchedulerConfiguration(flags.config, '--config');
  const stored = flags.kubeconfig ? undefined : readSettings(flags.dataDir)?.server.get('scheduler-config');
  return stored ? readSchedulerConfiguration(stored, '--scheduler-config') : defaultConfiguration;
}

/**
 * Output lines with every plugin's result for every node, computed now as if the pod were unscheduled. Rejects with
 * NotFound, or with Forbidden if the client may not list everything that a scheduler reads.
 */
export async function explainPod(
  client: Client,
  clock: Clock,
  namespace: string,
  name: string,
  options: ExplainPodOptions = {},
): Promise<string[]> {
  const { configuration = defaultConfiguration } = options;
  const pod = await client.resource(pods).get(namespace, name);
  // With nodeName set, the NodeName filter would reject every other node.
  const { nodeName, ...spec } = pod.spec;
  const info = podInfo({ ...pod, spec });
  const own = configuration.profiles.find(({ schedulerName }) => schedulerName === spec.schedulerName);
  const { profile, cache } = await readCluster(client, clock, own ?? defaultProfile, pod);
  const notes: string[] = [];
  if (!own)
    notes.push(
      `Profile "${spec.schedulerName}" not found; the default profile was used. Pass the scheduler's configuration with --config.`,
    );
  for (const plugin of nodeName ? [] : profile.plugins.preEnqueue) {
    const gate = plugin.preEnqueue?.(pod);
    if (gate) notes.push(`The pod is gated: ${rejectionText(gate)}.`);
  }
  const compiled = compileProfile(profile);
  let verdicts: readonly NodeResult[] = explainPlacement(compiled, info, cache.nodes);
  const extenders = new Extenders(own && options.extenders !== false ? configuration.extenders : [], clock, log);
  try {
    if (extenders.areInterested(pod)) {
      const feasible = verdicts.flatMap((verdict) => ('scores' in verdict && cache.node(verdict.node)) || []);
      verdicts = explainPlacement(
        withExtenderResults(compiled, await extenders.ask(info.pod, feasible)),
        info,
        cache.nodes,
      );
    }
  } catch (error) {
    notes.push(`Extenders were skipped because one failed: ${messageOf(error)}`);
  } finally {
    extenders.close();
  }
  return [...describePlacement(pod, verdicts, options.all), ...notes];
}

/** An explanation must not record events. */
const recorder: EventRecorder = { event() {}, as: () => recorder };

/** Builds the profile's plugins and a scheduler cache of the current cluster, less the pod `without`. */
async function readCluster(
  client: Client,
  clock: Clock,
  configuration: ProfileConfiguration,
  without: Pod,
): Promise<{ readonly profile: Profile; readonly cache: Cache }> {
  const minor = await readClusterMinor(client);
  const { promise: failure, reject: onSyncError } = Promise.withResolvers<never>();
  const informers = new InformerFactory(client, { clock, log, onSyncError });
  const all = {
    nodes: informers.informer(nodes),
    pods: informers.informer(pods),
    namespaces: informers.informer(namespaces),
  };
  const cache = new Cache();
  const waitingPods = new WaitingPods(clock);
  const idle = { activate() {}, cancelBinding: () => false };
  const given = { minor, client, clock, log, cache, waitingPods, metrics: undefined, random: Math.random, ...idle };
  const { handle, hasSynced, stop } = createHandle(given, informers, () => {});
  try {
    const profile = createProfile(configuration, { ...handle, schedulerName: configuration.schedulerName, recorder });
    informers.start();
    await Promise.race([failure, Promise.all([informers.waitForSync(), hasSynced()])]);
    for (const { metadata } of all.namespaces.store.list()) cache.counts.setNamespace(metadata.name, metadata.labels);
    for (const node of all.nodes.store.list()) cache.setNode(node);
    for (const pod of all.pods.store.list()) {
      if (pod.metadata.uid === without.metadata.uid || isPodTerminal(pod)) continue;
      if (pod.spec.nodeName) cache.setPod(pod);
      else if (pod.status.nominatedNodeName) cache.nominate(podInfo(pod), pod.status.nominatedNodeName);
    }
    return { profile, cache };
  } finally {
    stop();
    informers.stop();
  }
}
