// Policy engines and Service selectors know DNS as pods labelled k8s-app=kube-dns. These pods hold only a network
// namespace, in which the node's server listens, so they need no image from a registry and no privilege.

import { type DaemonSet, daemonsets } from '../../kube/api/apps/v1.gen.ts';
import { DNS_DAEMON_SET, DNS_POD_LABELS } from '../../kube/api/contracts/dns-pods.ts';
import { runsOtherKubelet } from '../../kube/api/contracts/node-agent.ts';
import { pauseImage } from '../../kube/api/contracts/pause-image.ts';
import { isSimulated, SIMULATED_LABEL } from '../../kube/api/contracts/simulated-usage.ts';
import { type Node, nodes, type Service, services } from '../../kube/api/core/v1.gen.ts';
import { unlessNotFound } from '../../kube/api/machinery/errors.ts';
import { labelSet } from '../../kube/api/machinery/labels.ts';
import type { Draft } from '../../kube/api/machinery/resource.ts';
import { networkpolicies } from '../../kube/api/networking/v1.gen.ts';
import type { Client } from '../../kube/client/client.ts';
import { SyncLoop } from '../../kube/client/sync-loop.ts';
import type { ServerAddonContext } from '../../kube/component-base/addon.ts';
import type { Running } from '../../kube/component-base/component.ts';
import { DNS_PORTS, isDnsService, MANAGER, NAMESPACE } from './dns-service.ts';

const OWNER_LABEL = 'app.kubernetes.io/managed-by';
const isOwn = ({ metadata }: DaemonSet) => metadata.labels?.[OWNER_LABEL] === MANAGER;

/** Whether a Service is meant to lead to DNS. Those that monitoring charts create for CoreDNS's metrics are not. */
function selectsDns(service: Service): boolean {
  const { selector = {}, ports = [] } = service.spec;
  return (
    service.metadata.namespace === NAMESPACE &&
    !isDnsService(service) &&
    Object.keys(selector).length > 0 &&
    labelSet(selector).matches(DNS_POD_LABELS) &&
    ports.some(({ port, targetPort = port }) => targetPort === 53 || DNS_PORTS.some(({ name }) => name === targetPort))
  );
}

/** `otherNodes` run another kubelet, which has neither the image nor a DNS server. */
export function dnsDaemonSet(otherNodes: readonly string[]): Draft<DaemonSet> {
  const ownNodes = {
    matchExpressions: [{ key: SIMULATED_LABEL, operator: 'NotIn' as const, values: ['true'] }],
    matchFields: otherNodes.map((name) => ({ key: 'metadata.name', operator: 'NotIn' as const, values: [name] })),
  };
  return {
    apiVersion: 'apps/v1',
    kind: 'DaemonSet',
    metadata: { name: DNS_DAEMON_SET, namespace: NAMESPACE, labels: { 'k8s-app': 'kube-dns', [OWNER_LABEL]: MANAGER } },
    spec: {
      selector: { matchLabels: DNS_POD_LABELS },
      updateStrategy: { type: 'RollingUpdate', rollingUpdate: { maxSurge: '100%', maxUnavailable: 0 } },
      template: {
        metadata: { labels: DNS_POD_LABELS },
        spec: {
          affinity: {
            nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [ownNodes] } },
          },
          tolerations: [{ operator: 'Exists' }],
          priorityClassName: 'system-node-critical',
          automountServiceAccountToken: false,
          enableServiceLinks: false,
          securityContext: { runAsNonRoot: true, runAsUser: 65535, seccompProfile: { type: 'RuntimeDefault' } },
          containers: [
            {
              name: 'dns',
              image: pauseImage,
              imagePullPolicy: 'Never',
              ports: DNS_PORTS.map((port) => ({ ...port, containerPort: 53 })),
              readinessProbe: { tcpSocket: { port: 53 }, initialDelaySeconds: 1, periodSeconds: 2 },
              // Lets the nodes' rules change before the address goes.
              lifecycle: { preStop: { sleep: { seconds: 4 } } },
              securityContext: {
                allowPrivilegeEscalation: false,
                readOnlyRootFilesystem: true,
                capabilities: { drop: ['ALL'] },
              },
            },
          ],
        },
      },
    },
  };
}

/** Keeps the DaemonSet while another program may enforce NetworkPolicies, or a Service selects DNS pods. */
export function startDnsPodsController(context: ServerAddonContext): Running {
  const { client, informers, disabledNetworkComponents: disabled = [] } = context;
  const hasOtherNetwork = disabled.includes('pod-network');
  const policies =
    !hasOtherNetwork && disabled.includes('network-policy') ? informers.informer(networkpolicies) : undefined;
  const nodeInformer = informers.informer(nodes);
  const serviceInformer = informers.informer(services);
  const sets = informers.informer(daemonsets, {
    namespace: NAMESPACE,
    fieldSelector: `metadata.name=${DNS_DAEMON_SET}`,
  });
  let isSynced = false;
  const loop = new SyncLoop('the DaemonSet of the DNS pods', context, async () => {
    if (!isSynced) return;
    const existing = sets.store.get(NAMESPACE, DNS_DAEMON_SET);
    const isWanted =
      hasOtherNetwork || (policies?.store.size ?? 0) > 0 || serviceInformer.store.list(NAMESPACE).some(selectsDns);
    if (!isWanted) return void (existing && (await removeDnsPods(client)));
    if (existing && !isOwn(existing))
      throw new Error(`the DaemonSet ${NAMESPACE}/${DNS_DAEMON_SET} is not Skiff's; give it another name`);
    const others = nodeInformer.store.list().filter(isOtherNode);
    const body = dnsDaemonSet(others.map(({ metadata }) => metadata.name).sort());
    await client
      .resource(daemonsets)
      .patch(NAMESPACE, DNS_DAEMON_SET, { type: 'apply', body }, { fieldManager: MANAGER, force: true });
  });
  const onChange = <T>(matters: (object: T) => unknown) => ({
    onAdd: (object: T) => void (matters(object) && loop.trigger()),
    onUpdate: (before: T, after: T) => void (matters(before) !== matters(after) && loop.trigger()),
    onDelete: (object: T) => void (matters(object) && loop.trigger()),
  });
  const removeHandlers = [
    nodeInformer.addHandler(onChange(isOtherNode)),
    serviceInformer.addHandler(onChange(selectsDns)),
    sets.addHandler(onChange(({ metadata }: DaemonSet) => metadata.generation)),
    policies?.addHandler(onChange(() => true)),
  ];
  Promise.all([nodeInformer, serviceInformer, sets, policies].map((informer) => informer?.hasSynced)).then(
    () => {
      isSynced = true;
      loop.trigger();
    },
    () => {},
  );
  return {
    async stop() {
      for (const remove of removeHandlers) remove?.();
      await loop.stop();
    },
  };
}

const isOtherNode = (node: Node): boolean => runsOtherKubelet(node) && !isSimulated(node);

export async function removeDnsPods(client: Client): Promise<void> {
  const sets = client.resource(daemonsets);
  const set = await sets.get(NAMESPACE, DNS_DAEMON_SET).catch(unlessNotFound);
  if (!set || !isOwn(set)) return;
  await sets.delete(NAMESPACE, DNS_DAEMON_SET, { preconditions: { uid: set.metadata.uid } }).catch(unlessNotFound);
}
