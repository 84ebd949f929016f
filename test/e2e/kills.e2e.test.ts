import { expect, it } from 'vitest';
import { kills } from '../kills/kills.ts';

// A fixed seed; `npm run kills` tries others.
it('controllers keep their invariants and converge when the server is killed repeatedly', async () => {
  expect(await kills({ seed: 1, times: 4 })).toEqual([]);
});
