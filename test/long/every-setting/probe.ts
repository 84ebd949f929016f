import type { Cluster, Store } from './cluster.ts';

/** Settings of one process. "" leaves one unset. */
export type Flags = Readonly<Record<string, string | readonly string[]>>;

/** A new value of a setting, and how to see its effect on a running cluster. */
export interface Probe {
  readonly value: Flags[string];
  /** Settings that are valid only together with this one. They are set and removed with it. */
  readonly with?: Flags;
  /** What holds before, during and after the change. For the setting itself, the value before and after. */
  readonly needs?: Flags;
  /** A step on the way back, where removing the value at once would be refused. */
  readonly undoVia?: Flags;
  /** Default: "embedded", which has two nodes. The cluster on etcd has one. */
  readonly store?: Store;
  /** Probes share a restart only with those of the same group. */
  readonly group?: string;
  /** It runs after the others, by itself. */
  readonly isSerial?: boolean;
  /** The cluster keeps the value when the flag is removed. */
  readonly isPermanent?: boolean;
  /** Runs before `needs` is applied. */
  prepare?(cluster: Cluster): unknown;
  /** False before the change, true after it, and false again when it is undone. */
  isEffective(cluster: Cluster): boolean | Promise<boolean>;
}

/** A value that `up` must refuse on a running cluster. */
export interface Refusal {
  /** Arguments of `skiff up`. */
  readonly refused: string;
  /** Default: the setting's reason. */
  readonly message?: string;
}

/** A change that runs alone, because it moves the API server, renames the node or replaces the pods. */
export interface Switch extends Pick<Probe, 'store' | 'prepare' | 'isEffective'> {
  /** Arguments of `skiff up`. */
  readonly to: string;
  readonly back: string;
  /** Part of the refusal without --recreate-pods. Absent: containers keep running. */
  readonly needsNewPods?: string;
  /** Part of the refusal, if this host cannot run with the value. */
  readonly unsupported?: string;
}

export type Entry = Probe | Refusal | Switch;
export type Entries = Entry | readonly Entry[];

/** An entry for each setting of a section. */
export type ProbesOf<Section extends readonly { readonly name: string }[]> = Readonly<
  Record<Section[number]['name'], Entries>
>;
