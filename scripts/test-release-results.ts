// What the recorded results of make test-release say about a part.

export interface Counts {
  readonly passed: number;
  readonly failed: number;
  readonly skipped: number;
}

export interface Result extends Counts {
  readonly part: string;
  /** The hash of the source that it ran on. */
  readonly source: string;
  readonly commit: string;
  readonly seed: string;
  readonly seconds: number;
}

export interface Wanted {
  readonly source: string;
  /** Set if only a run with this seed counts. */
  readonly seed?: string;
  /** Whether a pass on an earlier source counts. */
  readonly keepsEarlier: boolean;
}

export type Verdict =
  | { readonly state: 'not run' }
  | { readonly state: 'passed' | 'passed earlier' | 'failed' | 'flaky' | 'skipped tests'; readonly result: Result };

const isPass = ({ failed, skipped }: Counts): boolean => failed === 0 && skipped === 0;

/** `results` are in the order of their runs. Only a change of the source clears a failure, so a retry hides nothing. */
export function verdictOf(part: string, results: readonly Result[], { source, seed, keepsEarlier }: Wanted): Verdict {
  const own = results.filter((result) => result.part === part);
  const isCurrent = own.some((result) => result.source === source);
  const judged = isCurrent || !keepsEarlier ? source : own.at(-1)?.source;
  const runs = own.filter((result) => result.source === judged);
  const failure = runs.findLast(({ failed }) => failed > 0);
  const pass = runs.findLast((result) => isPass(result) && result.seed === (seed ?? result.seed));
  if (!isCurrent) return pass && !failure ? { state: 'passed earlier', result: pass } : { state: 'not run' };
  if (failure) {
    const isFlaky = runs.some((result) => isPass(result) && result.seed === failure.seed);
    return { state: isFlaky ? 'flaky' : 'failed', result: failure };
  }
  if (pass) return { state: 'passed', result: pass };
  const incomplete = runs.findLast(({ skipped }) => skipped > 0);
  return incomplete ? { state: 'skipped tests', result: incomplete } : { state: 'not run' };
}

export const hasPassed = ({ state }: Verdict): boolean => state === 'passed' || state === 'passed earlier';

/** A suite counts its tests in its last line. Any other program is one test, which its exit code decides. */
export function countsOf(output: string, succeeded: boolean): Counts {
  const [, passed = succeeded ? 1 : 0, failed = 0, skipped = 0] =
    /(?:^|\n)(\d+) passed, (\d+) failed, (\d+) skipped\n$/.exec(output) ?? [];
  return { passed: Number(passed), failed: Math.max(Number(failed), succeeded ? 0 : 1), skipped: Number(skipped) };
}

export function describeVerdict(part: string, verdict: Verdict): string {
  if (verdict.state === 'not run') return `${part}: not run`;
  const { passed, failed, skipped, seconds, commit, seed } = verdict.result;
  const counts = `${passed} passed, ${failed} failed, ${skipped} skipped`;
  return `${part}: ${verdict.state} (${counts}; ${seconds} s, commit ${commit}, seed ${seed})`;
}
