import { expect, test } from 'vitest';
import { compare, describe } from '../node-differential/compare.ts';
import { playAll } from '../node-differential/player.ts';
import { readRecordings } from '../node-differential/recording.ts';
import { unmet, whyNoContainers } from '../support/hosts/requirements.ts';

test.skipIf(unmet(whyNoContainers()))("the recorded pods run as on Kubernetes' kubelet", async () => {
  const sample = readRecordings(`${import.meta.dirname}/../node-differential/sample.jsonl.br`);
  const cases = sample.map(({ played }) => played);
  const seen = await playAll('skiff', cases, { parallel: cases.length, patience: 2 });
  const verdicts = sample.map(({ played, peer }) => compare(played, peer, seen.get(played.id)));
  expect(verdicts.filter(({ unexplained }) => unexplained.length > 0).map(describe)).toEqual([]);
  for (const { alike } of verdicts) expect(alike).toBeGreaterThan(100);
});
