import { assert, expect, test } from 'vitest';
import { unmet, whyNoProgram, whyNoTestNetwork } from '../support/hosts/requirements.ts';
import { describe, play } from './compare.ts';
import { readRecordings } from './recording.ts';
import { Side } from './side.ts';

const [sample] = readRecordings(`${import.meta.dirname}/sample.jsonl.br`);

test.skipIf(unmet(whyNoTestNetwork(), whyNoProgram('conntrack')))(
  'the recorded Services answer as they did under kube-proxy',
  { timeout: 180_000 },
  async () => {
    assert(sample);
    await using skiff = await Side.start();
    const { unexplained, compared } = await play(skiff, sample);
    expect(unexplained.map((difference) => describe(difference, true))).toEqual([]);
    expect(compared).toBeGreaterThan(150);
  },
);
