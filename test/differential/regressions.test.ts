import { afterAll, expect, test } from 'vitest';
import { readRecordings } from './recording.ts';
import { startReplay } from './replay.ts';

const skiff = await startReplay(true);
afterAll(skiff.stop);

test.for(readRecordings(`${import.meta.dirname}/regressions.jsonl`))('$title', async (recording) => {
  const { facts } = await skiff.play(recording);
  const { expected } = recording;
  expect(Object.fromEntries(Object.keys(expected).map((key) => [key, facts.get(key) ?? null]))).toEqual(expected);
});
