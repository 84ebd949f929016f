// What a server block of CoreDNS does with a query, as data. corefile/ builds it, and resolver.ts follows it.

import type { Upstream } from '../../../lib/net/resolv-conf.ts';
import type { Response } from '../protocol/response.ts';
import { isWithin, isWithinAny } from './names.ts';
import type { Rewrite } from './rewrites.ts';

/** A response whose `alias`, the target of a CNAME, is still to be resolved. */
export interface Answer extends Response {
  readonly alias?: string;
}

/** Undefined passes the query on. */
export type AnswerRule = (labels: readonly string[], type: number) => Answer | undefined;

/** As in kubeadm's Corefile ("cache 30"). */
export const MAX_CACHE_SECONDS = 30;

export interface Forward {
  readonly zone: string;
  readonly except: readonly string[];
  /** "default": as any outside name. "self": cluster DNS again. Without servers, queries fail. */
  readonly to: readonly Upstream[] | 'default' | 'self';
  readonly isTcp?: boolean;
  readonly cacheSeconds?: number;
}

/** The parts apply in this order. A query that passes them all fails, except in the default block. */
export interface ServerBlock {
  readonly logs: boolean;
  readonly rewrites: readonly Rewrite[];
  readonly templates: readonly AnswerRule[];
  readonly hosts: readonly AnswerRule[];
  readonly servesCluster: boolean;
  readonly forwards: readonly Forward[];
}

export const emptyBlock: ServerBlock = {
  logs: false,
  rewrites: [],
  templates: [],
  hosts: [],
  servesCluster: false,
  forwards: [],
};

export interface CustomConfig {
  /** For names without a block of their own, and for all names in the cluster domain. */
  readonly defaultBlock: ServerBlock;
  readonly blocks: ReadonlyMap<string, ServerBlock>;
}

export const noCustomConfig: CustomConfig = { defaultBlock: { ...emptyBlock, servesCluster: true }, blocks: new Map() };

export const mergeBlocks = (blocks: readonly ServerBlock[]): ServerBlock => ({
  logs: blocks.some(({ logs }) => logs),
  rewrites: blocks.flatMap(({ rewrites }) => rewrites),
  templates: blocks.flatMap(({ templates }) => templates),
  hosts: blocks.flatMap(({ hosts }) => hosts),
  servesCluster: blocks.some(({ servesCluster }) => servesCluster),
  forwards: blocks.flatMap(({ forwards }) => forwards).sort((a, b) => b.zone.length - a.zone.length),
});

export function ownAnswer({ templates, hosts }: ServerBlock, labels: readonly string[], type: number) {
  for (const rules of [templates, hosts]) {
    for (const rule of rules) {
      const answer = rule(labels, type);
      if (answer) return answer;
    }
  }
  return undefined;
}

export const forwardOf = ({ forwards }: ServerBlock, labels: readonly string[]): Forward | undefined => {
  const name = forwards.length > 0 ? labels.join('.') : '';
  return forwards.find(({ zone, except }) => isWithin(name, zone) && !isWithinAny(name, except));
};
