export const LAYERS = [
  'hardware',
  'os',
  'consensus',
  'resources',
  'orchestration',
  'containers',
  'applications',
] as const;

export type Layer = (typeof LAYERS)[number];

/** Something that is wrong with an object now. */
export interface Problem {
  readonly layer: Layer;
  readonly severity: 'error' | 'warning';
  readonly reason: string;
  readonly cause: string;
  readonly remedy?: string;
  /** The state is normal for a while, and a problem only from this time on. */
  readonly after?: number;
}

/** Time for a pod to start, or a claim to bind. */
const GRACE_MS = 60_000;

export const afterGrace = (time: string | null | undefined): number => (Date.parse(time ?? '') || 0) + GRACE_MS;

export const isCurrent = (problem: Problem, now: number): boolean => (problem.after ?? 0) <= now;
