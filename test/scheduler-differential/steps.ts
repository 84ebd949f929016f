/** What is sent to both clusters, and what each does in response. All of it is JSON, so that it can be recorded. */

import { replicasets, statefulsets } from '../../src/kube/api/apps/v1.gen.ts';
import {
  namespaces,
  nodes,
  persistentvolumeclaims,
  persistentvolumes,
  pods,
  replicationcontrollers,
  services,
} from '../../src/kube/api/core/v1.gen.ts';
import type { Draft, KubeObject, ResourceType } from '../../src/kube/api/machinery/resource.ts';
import { poddisruptionbudgets } from '../../src/kube/api/policy/v1.gen.ts';
import { deviceclasses, resourceclaims, resourceslices } from '../../src/kube/api/resource/v1.gen.ts';
import {
  csidrivers,
  csinodes,
  csistoragecapacities,
  storageclasses,
  volumeattachments,
} from '../../src/kube/api/storage/v1.gen.ts';

/** Both clusters always have these namespaces. */
export const NAMESPACES = ['a', 'b', 'c'];

export const types: readonly ResourceType[] = [
  ...[pods, nodes, namespaces, services, replicationcontrollers, replicasets, statefulsets, poddisruptionbudgets],
  ...[persistentvolumeclaims, persistentvolumes, storageclasses, csinodes, csidrivers, csistoragecapacities],
  ...[volumeattachments, deviceclasses, resourceclaims, resourceslices],
];

export function typeOf(kind: string): ResourceType {
  const type = types.find((one) => one.kind === kind);
  if (!type) throw new Error(`${kind} is not among the types of steps.ts`);
  return type;
}

/** Creates, patches or else deletes the object with this key ("namespace/name" or "name"). */
export interface Write {
  readonly kind: string;
  readonly key: string;
  /** Owner references get their UIDs from the cluster, also in a patch. */
  readonly create?: Draft<KubeObject>;
  /** A JSON merge patch, or a strategic one for a subresource. */
  readonly patch?: object;
  readonly subresource?: string;
  /** A deletion that leaves the object terminating. */
  readonly isGraceful?: true;
}

export interface Step extends Write {
  /** The sort of change, for the report. */
  readonly title: string;
}

export const create = <T extends KubeObject>(
  type: ResourceType<T>,
  key: string,
  object: Draft<T> & Draft<KubeObject>,
): Step => ({
  title: `create ${type.kind}`,
  kind: type.kind,
  key,
  create: object,
});

export const patch = (
  title: string,
  { kind }: ResourceType,
  key: string,
  body: object,
  subresource?: string,
): Step => ({
  title,
  kind,
  key,
  patch: body,
  ...(subresource && { subresource }),
});

export const remove = ({ kind }: ResourceType, key: string): Step => ({ title: `delete ${kind}`, kind, key });

/** Weighted scores by plugin, in the order of the feasible nodes. */
export type Scores = Readonly<Record<string, readonly number[]>>;

/** What a plugin of the peer computed from a node's resources. `requested` includes the pod. */
export interface Usage {
  readonly allocatable: readonly number[];
  readonly requested: readonly number[];
  readonly score: number;
}

/** A scheduler chose a node for a pod, or for a preemption. */
export interface Decision {
  readonly pod: string;
  readonly node: string;
  readonly isPreemption?: true;
  /** The write did not wake the pod: it was decided only after being created again. */
  readonly isLate?: true;
  /** Sorted. Absent if only the nominated node was tried. */
  readonly feasible?: readonly string[];
  readonly scores?: Scores;
  /** From NodeResourcesFit, for each feasible node. Only for a pod with pod-level resources. */
  readonly usage?: readonly Usage[];
}

export interface Answer {
  readonly decisions: readonly Decision[];
  /** The nominated pods that the peer did not try again. */
  readonly asleep?: readonly string[];
  /** The facts that changed; null for one that no longer holds. */
  readonly facts: Readonly<Record<string, string | null>>;
}
