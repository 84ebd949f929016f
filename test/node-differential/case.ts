/** What is played on both kubelets, and what is seen there. Both are plain JSON, so that they can be recorded. */

import type { Event, Pod } from '../../src/kube/api/core/v1.gen.ts';
import type { JsonObject } from '../../src/kube/schema/json/json.ts';
import type { Machine } from './machine.ts';

export type ObjectKind = 'ConfigMap' | 'Secret' | 'Service' | 'ServiceAccount';

export type Step =
  | { readonly do: 'patch'; readonly patch: JsonObject; readonly subresource?: string }
  /** Without `patch`, the object is deleted. */
  | { readonly do: 'change'; readonly kind: ObjectKind; readonly name: string; readonly patch?: JsonObject }
  | { readonly do: 'kill the sandbox' }
  | { readonly do: 'delete'; readonly gracePeriodSeconds?: number };

export interface Case {
  /** The seed, or the chart and the workload. */
  readonly id: string;
  readonly namespace: string;
  readonly objects: readonly { readonly kind: ObjectKind; readonly object: JsonObject }[];
  readonly pod: JsonObject;
  /** They follow the pod's creation. */
  readonly steps: readonly Step[];
}

/** A request that changes a pod in the runtime, or runs a command in it. */
export interface RuntimeCall {
  readonly method: string;
  /** Absent for a sandbox. */
  readonly container?: string;
  readonly attempt: number;
  readonly request: JsonObject;
  /** The positions of the request and of its response among all of the node's. */
  readonly began: number;
  ended?: number;
}

/** The state when a pod has come to rest. */
export interface Snapshot {
  readonly pod: Pod;
  readonly calls: readonly RuntimeCall[];
  /** What each instance has written so far, by "container#attempt". */
  readonly output: Readonly<Record<string, string>>;
  /** The start of `kubectl logs`, or its error, by container. */
  readonly logs: Readonly<Record<string, string>>;
  /** The limits of the pod's cgroup, by file. */
  readonly cgroup: Readonly<Record<string, string>>;
  /** Set if the API server refused the step. */
  readonly refusal?: string;
}

export interface Observation {
  /** One after the pod's creation, and one after each step. */
  readonly snapshots: readonly Snapshot[];
  /** Those of all steps, oldest first. Both kubelets write events late on a busy machine, so they are read when all pods are gone. */
  readonly events: readonly Pick<Event, 'type' | 'reason' | 'message' | 'count' | 'involvedObject'>[];
  /** Those of all steps; see `setbacksOf`. Absent if there were none. */
  readonly setbacks?: readonly string[] | undefined;
  /** Texts that belong to this node or this run, and the names that replace them. */
  readonly aliases: readonly (readonly [text: string, name: string])[];
  readonly machine: Machine;
}
