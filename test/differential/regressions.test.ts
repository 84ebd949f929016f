import { afterAll, describe, expect, test } from 'vitest';
import { readRecordings } from './recording.ts';
import { startReplay } from './replay.ts';

describe.each([
  ['regressions.jsonl', true, 36],
  ['regressions-1.37.jsonl', false, 37],
  ['regressions-1.38.jsonl', false, 38],
] as const)('%s', async (file, allFeatures, minor) => {
  const skiff = await startReplay(allFeatures, minor);
  afterAll(skiff.stop);

  test.for(readRecordings(`${import.meta.dirname}/${file}`))('$title', async (recording) => {
    const { facts } = await skiff.play(recording);
    const { expected } = recording;
    expect(Object.fromEntries(Object.keys(expected).map((key) => [key, facts.get(key) ?? null]))).toEqual(expected);
  });
});
