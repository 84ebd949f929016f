import { Chains } from './chains.ts';
import type { Config } from './types.ts';

/** The searches for victims of one queue's waiting workloads, which may take several passes. */
export interface Sweep {
  /** The shapes for which none were found. */
  readonly failed: Set<string>;
  /** That of the tree when it began. */
  readonly version: number;
  isComplete: boolean;
}

/** What passes remember. It outlives a configuration. */
export class History {
  /** By key: since when a workload has been overtaken at the head of its queue. */
  readonly blockedSince = new Map<string, number>();
  /** By key: the flavor for which a stopping workload was evicted. */
  readonly migratingTo = new Map<string, string>();
  readonly chains = new Chains();
  /** By ClusterQueue. */
  readonly sweeps = new Map<string, Sweep>();
  #version = 0;
  #rules = '';

  nextVersion(): number {
    return ++this.#version;
  }

  /** A cycle under one set of quotas and policies says nothing about another. */
  configure({ cohorts, queues }: Config): void {
    const rules = JSON.stringify([cohorts, queues.map((queue) => ({ ...queue, usageOrder: undefined }))]);
    if (rules === this.#rules) return;
    this.#rules = rules;
    this.chains.clear();
    const names = new Set(queues.map(({ name }) => name));
    for (const name of this.sweeps.keys()) if (!names.has(name)) this.sweeps.delete(name);
  }

  forget(key: string): void {
    this.blockedSince.delete(key);
    this.migratingTo.delete(key);
    this.chains.delete(key);
  }
}
