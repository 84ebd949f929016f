import { expect, it } from 'vitest';
import { fuzz } from '../fuzz/fuzz.ts';

/** The limit after 2,000 requests; an idle server uses about half. */
const enoughMegabytes = 600;

// A fixed seed; `npm run fuzz` tries others.
it('the server survives fuzzed requests, and its objects stay readable', async () => {
  const { findings, statuses, megabytes } = await fuzz({ seed: 1, requests: 2000 });
  expect(findings).toEqual([]);
  // Enough requests must succeed, or the fuzzer would only test input validation.
  expect((statuses[200] ?? 0) + (statuses[201] ?? 0)).toBeGreaterThan(100);
  expect(megabytes).toBeLessThan(enoughMegabytes);
});
