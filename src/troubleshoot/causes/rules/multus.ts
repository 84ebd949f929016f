import {
  asksForNetworks,
  isMultusPod,
  NETWORK_STATUS_ANNOTATION,
  WAITING_FOR_MULTUS,
} from '../../../kube/api/contracts/multus.ts';
import { isSimulated } from '../../../kube/api/contracts/simulated-usage.ts';
import { nodes, type Pod } from '../../../kube/api/core/v1.gen.ts';
import { refOf } from '../../../kube/api/machinery/object-ref.ts';
import { advised } from '../../../lib/advice.ts';
import { type Cause, SETTLE_MS, START_MS, since } from '../model/cause.ts';
import { type Cluster, eventText } from '../model/cluster.ts';
import { refTo } from '../model/command.ts';
import { title } from '../model/text.ts';

/** Why a pod has no sandbox, if Multus is the reason. */
export function multusCauses(pod: Pod, cluster: Cluster): readonly Cause[] {
  const [event] = cluster.warnings(pod, /^FailedCreatePodSandBox$/);
  const { nodeName = '' } = pod.spec;
  const message = event?.message ?? '';
  const isWaiting = message.includes(WAITING_FOR_MULTUS);
  if (!event || !(isWaiting || /plugin type="multus(-shim)?"/.test(message))) return [];
  const neighbours = cluster.podsOn(nodeName);
  const multus = neighbours?.find(isMultusPod);
  const faults = multus && multus !== pod ? cluster.faultsOf(multus) : [];
  if (faults.length > 0) return faults;
  const base = {
    layer: 'containers',
    subject: refTo('v1', 'Node', undefined, nodeName),
    evidence: [eventText(event)],
    after: since(event.firstTimestamp, START_MS),
  } as const;
  if (isWaiting)
    return [
      {
        ...base,
        reason: 'WaitingForMultus',
        cause: `Multus has no CNI configuration on node ${nodeName}, so pods that ask for its networks wait.`,
        fix: {
          text: `Read the log of ${multus ? title(refOf(multus)) : "Multus' pod"}, and check that its hostPath is /etc/cni/net.d. If you uninstall Multus, the pods start without those networks.`,
        },
      },
    ];
  if (multus || !neighbours) return [];
  return [
    {
      ...base,
      reason: 'MultusLeftOver',
      cause: `Node ${nodeName} has the CNI configuration of Multus but not its pod, so no pod gets a network.`,
      fix: {
        text: `Install Multus again, or rename the file that it has left. To find that, run "${advised(`node exec ${nodeName}`)} -- ls /etc/cni/net.d".`,
      },
    },
  ];
}

/** A running pod that asks for networks, and that Multus has not connected. */
export function unattachedCauses(pod: Pod, cluster: Cluster): Cause[] {
  if (cluster.isForecast || !asksForNetworks(pod) || pod.metadata.annotations?.[NETWORK_STATUS_ANNOTATION]) return [];
  const node = cluster.get(nodes, '', pod.spec.nodeName ?? '');
  if (node && isSimulated(node)) return [];
  return [
    {
      reason: 'NetworksNotAttached',
      layer: 'containers',
      severity: 'warning',
      subject: refOf(cluster.workloadOf(pod)),
      cause: 'A pod asks for networks of Multus, but started without it and has only the pod network.',
      evidence: [`The pod lacks the annotation ${NETWORK_STATUS_ANNOTATION}.`],
      fix: { text: 'Install Multus if it is missing, and then replace the pod.' },
      after: since(pod.metadata.creationTimestamp, SETTLE_MS),
    },
  ];
}
