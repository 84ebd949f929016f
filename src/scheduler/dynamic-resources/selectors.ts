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

const compiled = new LruMap<string, ReturnType<typeof compileDeviceSelector>>(1000);

/** Whether all selectors take a device. Throws AllocationError; `whose` names the class or claim that has them. */
export function selects(selectors: readonly DeviceSelector[] = [], device: PoolDevice, whose: string): boolean {
  for (const [i, { cel }] of selectors.entries()) {
    const answer = ask(cel?.expression ?? '', device, `${whose}: selector #${i}`);
    if (answer instanceof CelError) {
      throw new AllocationError(`${whose}: selector #${i}: CEL runtime error: ${answer.message}`);
    }
    if (!answer) return false;
  }
  return true;
}

function ask(expression: string, { pool, spec }: PoolDevice, which: string): boolean | CelError {
  const known = answers.get(spec) ?? new LruMap(MAX_CACHED_RESULTS);
  const before = known.get(expression);
  if (before !== undefined) return before;
  const selector = compiled.get(expression) ?? compileDeviceSelector(expression);
  compiled.set(expression, selector);
  if (!('program' in selector)) {
    const why = 'problem' in selector ? selector.problem : 'too complex';
    throw new AllocationError(`${which}: CEL compile error: ${why}`);
  }
  const answer = deviceMatches(selector.program, pool.driver, spec);
  known.set(expression, answer);
  answers.set(spec, known);
  return answer;
}
