// Chooses the nodes for restored volumes.
import { runsOtherKubelet } from '../../../kube/api/contracts/node-agent.ts';
import { isSimulated } from '../../../kube/api/contracts/simulated-usage.ts';
import type { Node, Pod, PodSpec } from '../../../kube/api/core/v1.gen.ts';
import { requiredNodes } from '../../../kube/api/helpers/node-affinity.ts';
import { isNodeReady } from '../../../kube/api/helpers/node-conditions.ts';
import { claimNamesOf } from '../../../kube/api/helpers/persistent-volumes.ts';
import { sizedCapacityOf } from '../../../kube/api/helpers/sized-volumes.ts';
import { untolerated } from '../../../kube/api/helpers/tolerations.ts';
import { claimKey, type VolumeLayout } from '../model/request.ts';

export interface Wish {
  readonly key: string;
  readonly layout: VolumeLayout;
  /** The only node that will do. */
  readonly toNode: string | undefined;
  /** Where the volume is or was, best first. */
  readonly homes: readonly (string | undefined)[];
}

export interface ClaimUser {
  readonly claims: readonly string[];
  readonly spec: PodSpec;
}

export const claimUser = (pod: Pod, namespace = pod.metadata.namespace ?? ''): ClaimUser => ({
  spec: pod.spec,
  claims: claimNamesOf(pod).map((name) => claimKey({ namespace, name })),
});

export interface Placing {
  readonly wishes: readonly Wish[];
  readonly users: readonly ClaimUser[];
  /** The nodes of the claims that stay where they are. */
  readonly fixed: ReadonlyMap<string, string>;
  readonly nodes: readonly Node[];
}

function whyNot(node: Node, layout: VolumeLayout): string | undefined {
  if (!isNodeReady(node)) return 'it is not Ready';
  if (isSimulated(node)) return undefined;
  if (runsOtherKubelet(node)) return "it does not run Skiff's agent";
  const capacity = sizedCapacityOf(node);
  return layout === 'image' && typeof capacity === 'string' ? capacity : undefined;
}

/** For each claim, the claims that pods join it with. */
export function groupsOf(users: readonly ClaimUser[]): Map<string, Set<string>> {
  const groups = new Map<string, Set<string>>();
  for (const { claims } of users) {
    const group = new Set(claims.flatMap((key) => [...(groups.get(key) ?? [key])]));
    for (const key of group) groups.set(key, group);
  }
  return groups;
}

const suits = (node: Node, { spec }: ClaimUser): boolean =>
  (requiredNodes(spec)?.(node) ?? true) &&
  !untolerated(node.spec.taints, spec.tolerations, ['NoSchedule', 'NoExecute']);

/** The node of each claim. Throws if a claim has none. */
export function placeVolumes(
  { wishes, users, fixed, nodes }: Placing,
  note: (text: string) => void,
): Map<string, Node> {
  const groups = groupsOf(users);
  const placed = new Map<string, Node>();
  const load = new Map<Node, number>();
  for (const { key, toNode } of wishes) {
    if (placed.has(key)) continue;
    const group = groups.get(key) ?? new Set([key]);
    const members = wishes.filter((one) => group.has(one.key) && one.toNode === toNode);
    const problemOf = (node: Node) => members.map(({ layout }) => whyNot(node, layout)).find(Boolean);
    const allowed = nodes.filter(({ metadata }) => toNode === undefined || metadata.name === toNode);
    const able = allowed.filter((node) => !problemOf(node));
    const pods = users.filter(({ claims }) => claims.some((one) => group.has(one)));
    const cost = (node: Node) =>
      (isSimulated(node) ? 4 : 0) + (pods.every((pod) => suits(node, pod)) ? 0 : 2) + (node.spec.unschedulable ? 1 : 0);
    const staying = [...group].filter((one) => fixed.has(one) && !members.some((member) => member.key === one));
    const homes = [...staying.map((one) => fixed.get(one)), ...members.flatMap((one) => one.homes)];
    const [node] = [
      ...homes.flatMap((name) => able.filter(({ metadata }) => metadata.name === name)),
      ...able.toSorted((a, b) => cost(a) - cost(b) || (load.get(a) ?? 0) - (load.get(b) ?? 0)),
    ];
    if (!node) {
      const reasons = allowed.slice(0, 5).map((one) => `${one.metadata.name}: ${problemOf(one)}`);
      throw new Error(`no node can take the claim ${key} (${reasons.join('; ') || 'the cluster has none'})`);
    }
    const { name } = node.metadata;
    if (!pods.every((pod) => suits(node, pod)))
      note(`A pod of the claim ${key} cannot run on node ${name}: change its node selector, affinity or tolerations.`);
    for (const other of staying.filter((one) => fixed.get(one) !== name))
      note(
        `A pod uses the claim ${key} together with ${other}, which is on node ${fixed.get(other)}; it cannot start until both are on one node.`,
      );
    for (const member of members) placed.set(member.key, node);
    load.set(node, (load.get(node) ?? 0) + 1);
  }
  return placed;
}
