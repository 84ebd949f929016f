// What a service mesh does to Skiff's ingress proxy, which is a process of the node and so has no identity in the mesh.
import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import { meshOf } from '../../../kube/api/helpers/service-mesh.ts';
import { refOf } from '../../../kube/api/machinery/object-ref.ts';
import type { KubeObject, ResourceType } from '../../../kube/api/machinery/resource.ts';
import { fieldOf, textAt } from '../../../kube/schema/json/fields.ts';
import { isJsonObject } from '../../../kube/schema/json/json.ts';
import { type Cause, timeOf } from '../model/cause.ts';
import type { Cluster } from '../model/cluster.ts';
import { type Command, create, patch } from '../model/command.ts';
import { loosens } from '../model/risk.ts';
import { title } from '../model/text.ts';
import { stableLabels } from './network-policy.ts';

const peerauthentications: ResourceType = {
  group: 'security.istio.io',
  version: 'v1',
  resource: 'peerauthentications',
  kind: 'PeerAuthentication',
  namespaced: true,
};

/** By default, the policies of this namespace apply to the whole mesh. */
const ROOT_NAMESPACE = 'istio-system';

function selectorOf(policy: KubeObject): [string, unknown][] {
  const labels = fieldOf(policy, 'spec', 'selector', 'matchLabels');
  return isJsonObject(labels) ? Object.entries(labels) : [];
}

/** Of several policies with the same scope, Istio uses the oldest. */
const oldest = (policies: readonly KubeObject[]): KubeObject | undefined =>
  policies.toSorted((a, b) => timeOf(a.metadata.creationTimestamp) - timeOf(b.metadata.creationTimestamp))[0];

/** Whether Istio accepts only mutual TLS on the pod's port. */
export function proxyRefusedByMesh(pod: Pod, port: number, cluster: Cluster): Cause | undefined {
  const { namespace, labels } = pod.metadata;
  const local = meshOf(pod) === 'Istio' && cluster.list(peerauthentications, namespace);
  if (!local) return undefined;
  const isGeneral = (policy: KubeObject) => selectorOf(policy).length === 0;
  const own = oldest(
    local.filter((one) => !isGeneral(one) && selectorOf(one).every(([key, value]) => labels?.[key] === value)),
  );
  const setting = (policy: KubeObject | undefined, ...path: string[]) => {
    const mode = textAt(policy, 'spec', ...path, 'mode') ?? 'UNSET';
    return policy && mode !== 'UNSET' ? { policy, mode } : undefined;
  };
  const decisive =
    setting(own, 'portLevelMtls', String(port)) ??
    setting(own, 'mtls') ??
    setting(oldest(local.filter(isGeneral)), 'mtls') ??
    setting(oldest(cluster.all(peerauthentications, ROOT_NAMESPACE).filter(isGeneral)), 'mtls');
  if (decisive?.mode !== 'STRICT') return undefined;
  const workload = cluster.workloadOf(pod);
  return {
    reason: 'BlockedByMesh',
    layer: 'applications',
    subject: refOf(decisive.policy),
    cause: `Istio requires mutual TLS on port ${port} of ${title(refOf(workload))}, and so refuses Skiff's ingress proxy, which is outside the mesh.`,
    fix: {
      text: 'Serve the route with a gateway of the mesh, or accept plain connections on that port.',
      commands: permit(pod, workload.metadata.name, port, own),
      risk: loosens(`Every client outside the mesh may then connect to port ${port}.`),
    },
    key: `mesh ${workload.metadata.uid} ${port}`,
  };
}

function permit(pod: Pod, name: string, port: number, own: KubeObject | undefined): Command[] {
  const portLevelMtls = { [port]: { mode: 'PERMISSIVE' } };
  if (own) return [patch(refOf(own), { spec: { portLevelMtls } }, 'merge')];
  const matchLabels = stableLabels(pod.metadata.labels);
  // Istio takes a port's mode only from a policy with a selector.
  if (Object.keys(matchLabels).length === 0) return [];
  return [
    create({
      apiVersion: 'security.istio.io/v1',
      kind: 'PeerAuthentication',
      metadata: { name: `${name.slice(0, 240)}-from-ingress`, namespace: pod.metadata.namespace },
      spec: { selector: { matchLabels }, mtls: { mode: 'STRICT' }, portLevelMtls },
    }),
  ];
}
