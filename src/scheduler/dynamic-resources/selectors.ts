import type { Device, DeviceSelector } from '../../api/resource/v1.gen.ts';
import { deviceMatches } from '../../cel/device-value.ts';
import { compileDeviceSelector } from '../../cel/devices.ts';
import { CelError } from '../../cel/values.ts';
import { LruMap } from '../../utils/lru-map.ts';
import type { PoolDevice } from './pools.ts';

/** Ends an attempt: nothing that is tried afterwards could make it right. */
export class AllocationError extends Error {}

/** What a device said to an expression does not change as long as its slice is the same. */
const answers = new WeakMap<Device, LruMap<string, boolean | CelError>>();
const MAX_CACHED_RESULTS = 32;

/** Runs the evaluation of a selector whose result is not cached. May throw AllocationError instead. */
export type Evaluate = <T>(evaluation: () => T) => T;

/** Limits the time of one scheduling cycle's evaluations. Results are cached, so the next cycle gets further. */
export function evaluateWithin(budgetMs: number, now: () => number): Evaluate {
  let spent = 0;
  return (evaluation) => {
    if (spent > budgetMs)
      throw new AllocationError('timed out evaluating device selectors; the next attempt continues');
    const began = now();
    try {
      return evaluation();
    } finally {
      spent += now() - began;
    }
  };
}

/** Whether all selectors take a device. Throws AllocationError; `whose` names the class or claim that has them. */
export function selects(
  selectors: readonly DeviceSelector[] = [],
  device: PoolDevice,
  whose: string,
  evaluate: Evaluate,
): boolean {
  for (const [i, { cel }] of selectors.entries()) {
    const answer = ask(cel?.expression ?? '', device, `${whose}: selector #${i}`, evaluate);
    if (answer instanceof CelError) {
      throw new AllocationError(`${whose}: selector #${i}: CEL runtime error: ${answer.message}`);
    }
    if (!answer) return false;
  }
  return true;
}

function ask(expression: string, { pool, spec }: PoolDevice, which: string, evaluate: Evaluate): boolean | CelError {
  const known = answers.get(spec) ?? new LruMap(MAX_CACHED_RESULTS);
  const before = known.get(expression);
  if (before !== undefined) return before;
  const answer = evaluate(() => {
    const selector = compileDeviceSelector(expression);
    if ('program' in selector) return deviceMatches(selector.program, pool.driver, spec);
    const why = 'problem' in selector ? selector.problem : 'too complex';
    throw new AllocationError(`${which}: CEL compile error: ${why}`);
  });
  known.set(expression, answer);
  answers.set(spec, known);
  return answer;
}
