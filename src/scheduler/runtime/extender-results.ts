import type { NodeInfo } from '../cache/node-info.ts';
import type { BindPlugin, FilterPlugin, ScorePlugin } from '../framework/types.ts';
import type { CompiledProfile } from './schedule-pod.ts';

/** What extenders said about one pod, as a plugin that says the same without I/O. */
export interface ExtenderResults extends FilterPlugin, ScorePlugin, BindPlugin {
  /** The nodes that all of them let through. */
  readonly accepted: readonly NodeInfo[];
}

/** Extenders filter after the plugins, add to their scores, and bind in their place. */
export const withExtenderResults = (profile: CompiledProfile, answers: ExtenderResults): CompiledProfile => ({
  ...profile,
  // The nodes that extenders were asked about are a sample already.
  percentageOfNodesToScore: 100,
  filter: [...profile.filter, answers],
  score: [...profile.score, { plugin: answers, weight: 1 }],
  bind: [answers, ...profile.bind],
});
