/** What the kubelet's /runningpods, /statusz and /flagz say. */
import { readFeatureGates, type VersionAndGates } from '../../../kube/api/feature-gates.ts';
import type { ClusterVersion } from '../../../kube/client/cluster-version.ts';
import { baselineMinor } from '../../../lib/kubernetes-version.ts';
import type { KubeletConfig } from '../config/settings.ts';
import type { RuntimePod } from '../container/state.ts';

/** The file's other gates are left out, because the cluster's version may lack them. */
export function zPageFeatures({ featureGates }: KubeletConfig, version: ClusterVersion | undefined): VersionAndGates {
  const minor = version?.minor ?? baselineMinor;
  const pairs = Object.entries(featureGates)
    .filter(([gate]) => /^(Component(Flagz|Statusz)|All(Alpha|Beta))$/.test(gate))
    .map(([gate, on]) => `${gate}=${on}`);
  return { minor, gates: readFeatureGates(pairs, minor).gates };
}

/** A PodList of what the runtime runs, whether or not the API has those pods. */
export function runningPodList(pods: Iterable<RuntimePod>): string {
  const items = [...pods].flatMap(({ name, namespace, uid, sandboxes, containers }) => {
    const running = containers.filter(({ state }) => state === 'running');
    if (running.length === 0 && !sandboxes.some(({ ready }) => ready)) return [];
    const listed = running.map((container) => ({ name: container.name, image: container.image, resources: {} }));
    return { metadata: { name, namespace, uid }, spec: { containers: listed }, status: {} };
  });
  return JSON.stringify({ kind: 'PodList', apiVersion: 'v1', metadata: {}, items });
}
