import { DNS_PROBLEMS_ANNOTATION, DNS_STATUS_CONFIG_MAP } from '../../kube/api/contracts/dns-status.ts';
import { type ConfigMap, configmaps, type Pod, pods } from '../../kube/api/core/v1.gen.ts';
import { unlessNotFound } from '../../kube/api/machinery/errors.ts';
import type { Client } from '../../kube/client/client.ts';
import type { EventRecorder } from '../../kube/client/recorder.ts';
import { SyncLoop } from '../../kube/client/sync-loop.ts';
import type { ServerAddonContext } from '../../kube/component-base/addon.ts';
import { DEFAULT_CLUSTER_DOMAIN } from '../../kube/component-base/cluster-domain.ts';
import type { Running } from '../../kube/component-base/component.ts';
import { dnsServiceIP } from '../../kube/component-base/service-addresses.ts';
import { CUSTOM_CONFIG_MAP, DNS_CONFIG_MAP, FOREIGN_CONFIG_MAPS, watchConfigMap } from './config-map.ts';
import { parseCustom } from './corefile/custom.ts';
import { MANAGER, NAMESPACE } from './dns-service.ts';
import { parseDnsConfig } from './rules/config.ts';

/** For each ConfigMap, so that the annotation stays within its 256 KiB. */
const MAX_PROBLEMS = 100;
const MAX_PROBLEM_LENGTH = 400;
/** Beyond these, the recorder would drop an object's events. */
const MAX_EVENTS = 8;
/** A manifest creates a ConfigMap before the pods that mount it. */
const MOUNT_GRACE_MS = 10_000;

const mounts = ({ spec }: Pod, name: string): boolean =>
  (spec.volumes ?? []).some((volume) =>
    [volume, ...(volume.projected?.sources ?? [])].some(({ configMap }) => configMap?.name === name),
  );

/** Reports what DNS does not honour in its ConfigMaps: as events, and for `skiff explain` in a ConfigMap of its own. */
export function startProblemReporter(context: ServerAddonContext, recorder: Pick<EventRecorder, 'event'>): Running {
  const { client, informers, clock, clusterDomain = DEFAULT_CLUSTER_DOMAIN } = context;
  const serviceIP = dnsServiceIP(context.serviceClusterIpRange);
  const podInformer = informers.informer(pods, { namespace: NAMESPACE });
  const maps = new Map<string, { readonly map: ConfigMap; readonly seenAt: number; reported?: string }>();
  const problemsOf = ({ metadata: { name }, data = {}, binaryData = {} }: ConfigMap): readonly string[] => {
    const binary = Object.keys(binaryData).map((key) => `${key}: binaryData is not read; save the file as UTF-8`);
    if (name === DNS_CONFIG_MAP) return [...parseDnsConfig(data, clusterDomain).problems, ...binary];
    if (name === CUSTOM_CONFIG_MAP) return [...parseCustom(data, { clusterDomain, serviceIP }).problems, ...binary];
    if (Object.keys(data).length === 0 || podInformer.store.list().some((pod) => mounts(pod, name))) return [];
    return [
      `nothing reads this ConfigMap: no pod mounts it, and Skiff's DNS reads only ${DNS_CONFIG_MAP} and ${CUSTOM_CONFIG_MAP}`,
    ];
  };
  let isSynced = false;
  const loop = new SyncLoop('the report on the DNS configuration', context, async () => {
    if (!isSynced) return undefined;
    const report: Record<string, readonly string[]> = {};
    let isWaiting = false;
    for (const [name, entry] of [...maps].sort(([a], [b]) => (a < b ? -1 : 1))) {
      const isEarly = FOREIGN_CONFIG_MAPS.includes(name) && clock.now() < entry.seenAt + MOUNT_GRACE_MS;
      isWaiting ||= isEarly;
      const problems = isEarly ? [] : bounded(problemsOf(entry.map), MAX_PROBLEMS, 'correct these first');
      if (problems.length > 0) report[name] = problems;
      if (entry.reported === problems.join()) continue;
      entry.reported = problems.join();
      for (const problem of bounded(problems, MAX_EVENTS, 'see "skiff explain -n kube-system"'))
        recorder.event(entry.map, 'Warning', 'InvalidConfiguration', problem);
    }
    await publish(client, status.store.get(NAMESPACE, DNS_STATUS_CONFIG_MAP), report);
    return isWaiting ? MOUNT_GRACE_MS : undefined;
  });
  const status = watchConfigMap(informers, DNS_STATUS_CONFIG_MAP, () => loop.trigger());
  const sources = [DNS_CONFIG_MAP, CUSTOM_CONFIG_MAP, ...FOREIGN_CONFIG_MAPS].map((name) =>
    watchConfigMap(informers, name, (map) => {
      if (map) maps.set(name, { map, seenAt: maps.get(name)?.seenAt ?? clock.now() });
      else maps.delete(name);
      loop.trigger();
    }),
  );
  const onPod = (pod: Pod) => {
    if (FOREIGN_CONFIG_MAPS.some((name) => mounts(pod, name))) loop.trigger(MOUNT_GRACE_MS);
  };
  const removeHandler = podInformer.addHandler({ onAdd: onPod, onDelete: onPod });
  Promise.all([status, podInformer, ...sources].map(({ hasSynced }) => hasSynced)).then(
    () => {
      isSynced = true;
      loop.trigger();
    },
    () => {},
  );
  return {
    stop() {
      removeHandler();
      return loop.stop();
    },
  };
}

function bounded(problems: readonly string[], limit: number, advice: string): string[] {
  const kept = problems.slice(0, limit).map((problem) => problem.replace(/\p{C}/gu, ' ').slice(0, MAX_PROBLEM_LENGTH));
  return problems.length > limit ? [...kept, `there are further problems; ${advice}`] : kept;
}

async function publish(client: Client, existing: ConfigMap | undefined, report: object): Promise<void> {
  if (Object.keys(report).length === 0) return void (existing && (await removeProblemReport(client)));
  const text = JSON.stringify(report);
  if (existing?.metadata.annotations?.[DNS_PROBLEMS_ANNOTATION] === text) return;
  const metadata = { name: DNS_STATUS_CONFIG_MAP, annotations: { [DNS_PROBLEMS_ANNOTATION]: text } };
  const body = { apiVersion: 'v1', kind: 'ConfigMap', metadata };
  await client
    .resource(configmaps)
    .patch(NAMESPACE, DNS_STATUS_CONFIG_MAP, { type: 'apply', body }, { fieldManager: MANAGER, force: true });
}

export async function removeProblemReport(client: Client): Promise<void> {
  const api = client.resource(configmaps);
  const map = await api.get(NAMESPACE, DNS_STATUS_CONFIG_MAP).catch(unlessNotFound);
  if (map?.metadata.annotations?.[DNS_PROBLEMS_ANNOTATION] === undefined) return;
  await api
    .delete(NAMESPACE, DNS_STATUS_CONFIG_MAP, { preconditions: { uid: map.metadata.uid } })
    .catch(unlessNotFound);
}
