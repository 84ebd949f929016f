import { expect, test } from 'vitest';
import { coreFixture } from '../../../test/support/core-fixture.ts';
import { leases } from '../../kube/api/coordination/v1.gen.ts';
import { FakeClock, settle } from '../../lib/async/clock.ts';
import { silent } from '../../lib/log.ts';
import { keepIdentityLease } from './identity-lease.ts';

test.each([
  ['one of several servers', true, 10_000],
  ['a sole server', false, 300_000],
])('%s renews its Lease at its interval', async (_, shared, intervalMs) => {
  await using fixture = coreFixture();
  const { client } = fixture;
  const clock = new FakeClock();
  const started = clock.now();
  const keeper = keepIdentityLease({ client, hostname: 'one', instance: 'a', shared, clock, log: silent });
  const renewedAfter = async (ms: number) => {
    await clock.advance(ms);
    await settle();
    const { items } = await client.resource(leases).list('kube-system');
    return items.map(({ spec }) => Date.parse(spec.renewTime ?? '') - started);
  };
  await expect.poll(() => renewedAfter(0)).toEqual([0]);
  expect(await renewedAfter(intervalMs - 1)).toEqual([0]);
  await clock.advance(1);
  await expect.poll(() => renewedAfter(0)).toEqual([intervalMs]);
  await keeper.stop();
});
