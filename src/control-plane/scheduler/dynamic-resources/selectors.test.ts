import { expect, test } from 'vitest';
import { selector } from './fixtures.testing.ts';
import { Pool } from './pools.ts';
import { type Evaluate, selects } from './selectors.ts';

/** The watch cache makes equal devices of different ResourceSlices one object. */
function sharedDevice() {
  const spec = { name: 'dev-0' };
  return (driver: string, evaluate: Evaluate) => {
    const pool = new Pool(driver, 'n1', 36);
    const device = { name: `${driver}/n1/dev-0`, spec, pool, nodeName: 'n1', nodeSelector: undefined };
    return selects([selector('device.driver == "gpu.example.com"')], device, 'class gpu', evaluate);
  };
}

const complete: Evaluate = (match) => match(Number.POSITIVE_INFINITY) ?? expect.unreachable();

test("a selector's result for one driver's device does not apply to an equal device of another", () => {
  const isGpu = sharedDevice();
  expect(isGpu('gpu.example.com', complete)).toBe(true);
  expect(isGpu('nic.example.com', complete)).toBe(false);
  expect(isGpu('gpu.example.com', () => expect.unreachable('the result is cached'))).toBe(true);
});
