import { HEALTH_CONDITION } from '../../../kube/api/contracts/health-checks.ts';
import { POD_NETWORK_CONDITION } from '../../../kube/api/contracts/pod-network.ts';
import type { Node } from '../../../kube/api/core/v1.gen.ts';
import { refOf } from '../../../kube/api/machinery/object-ref.ts';
import { type Cause, START_MS, since } from '../model/cause.ts';
import { type Cluster, eventText } from '../model/cluster.ts';
import { kubectl } from '../model/command.ts';
import { badCondition, conditionsOf, conditionText, isBadCondition } from '../model/conditions.ts';
import { loosens } from '../model/risk.ts';

const REMEDIES = new Map([
  ['MemoryPressure', 'Free memory on the machine, set memory limits on its pods, or move some to another node.'],
  ['DiskPressure', "Free space on the disk that holds the node's images, logs and volumes."],
  ['PIDPressure', 'Stop the pod or program that starts too many processes.'],
  ['NetworkUnavailable', 'Check the network plugin and its log on that node.'],
]);

export function nodeCauses(node: Node, cluster: Cluster): Cause[] {
  const subject = refOf(node);
  const ready = badCondition(node, 'Ready');
  if (ready) {
    const silent = ready.status === 'Unknown';
    const network = /NetworkReady=false|NetworkPluginNotReady|cni/i.test(ready.message ?? '');
    const [cause, text] = silent
      ? [
          'its kubelet has stopped reporting',
          'Start the machine and its kubelet ("skiff up" on a Skiff node), and check that it reaches the API server. If it is gone for good, delete the Node; its pods then start elsewhere, without the volumes on that machine.',
        ]
      : network
        ? ['it has no pod network', 'Install a network plugin, or check the one that should run on the node.']
        : ['its kubelet reports a fault', 'Check the container runtime and the log of the kubelet on that machine.'];
    return [
      {
        reason: 'NodeNotReady',
        layer: 'os',
        subject,
        cause: `Node ${subject.name} is not ready: ${cause}.`,
        evidence: [conditionText(ready)],
        fix: { text },
        after: since(node.metadata.creationTimestamp, START_MS),
      },
    ];
  }
  const causes = conditionsOf(node)
    .filter(
      (condition) => isBadCondition(condition) && ![POD_NETWORK_CONDITION, HEALTH_CONDITION].includes(condition.type),
    )
    .map(
      (condition): Cause => ({
        reason: condition.type,
        layer: /^(Memory|Disk)Pressure$/.test(condition.type) ? 'hardware' : 'os',
        subject,
        cause: `Node ${subject.name} reports ${condition.type}.`,
        evidence: [conditionText(condition), ...cluster.warnings(node).slice(0, 2).map(eventText)],
        fix: { text: REMEDIES.get(condition.type) ?? 'Read the log of the kubelet on that machine.' },
      }),
    );
  causes.push(...podNetworkCauses(node), ...failedCheckCauses(node));
  return node.spec.unschedulable ? [...causes, { ...cordoned(node), severity: 'warning' }] : causes;
}

/** Only the node knows its files and its cluster's flags, so the remedy is its own. */
export function podNetworkCauses(node: Node): Cause[] {
  const [cause, ...remedy] = badCondition(node, POD_NETWORK_CONDITION)?.message?.split('. ') ?? [];
  if (cause === undefined) return [];
  const subject = refOf(node);
  return [
    {
      reason: POD_NETWORK_CONDITION,
      layer: 'os',
      subject,
      cause: `On node ${subject.name}, ${cause}.`,
      fix: { text: remedy.join('. ') },
    },
  ];
}

/** Whatever a container of a damaged image prints or exits with follows from that damage. */
export const damagedImageCauses = (node: Node | undefined, image: string): Cause[] =>
  (node ? failedCheckCauses(node) : []).filter(({ cause }) => cause.includes(`the image ${image} `));

function failedCheckCauses(node: Node): Cause[] {
  const [cause, ...remedy] = badCondition(node, HEALTH_CONDITION)?.message?.split('\n') ?? [];
  if (cause === undefined) return [];
  const subject = refOf(node);
  return [
    {
      reason: HEALTH_CONDITION,
      layer: 'os',
      subject,
      cause: `Node ${subject.name} fails the check ${cause}.`,
      fix: { text: `On that node: ${remedy.join(' ')}` },
    },
  ];
}

export const cordoned = (node: Node): Cause => ({
  reason: 'NodeCordoned',
  layer: 'orchestration',
  subject: refOf(node),
  cause: `Node ${node.metadata.name} is cordoned, so no new pod is scheduled on it.`,
  fix: {
    text: 'Uncordon it when its maintenance is over.',
    commands: [kubectl('uncordon', node.metadata.name)],
    risk: loosens('Pods start on a node that someone has taken out of service.'),
  },
});
