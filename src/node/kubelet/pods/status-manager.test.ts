import { beforeEach, expect, it } from 'vitest';
import { type CoreFixture, coreFixture } from '../../../../test/support/core-fixture.ts';
import { type PodStatus, pods } from '../../../kube/api/core/v1.gen.ts';
import { RESIZE_EVALUATED } from '../../../kube/api/helpers/deferred-resize.ts';
import { silent } from '../../../lib/log.ts';
import { container } from '../container/fixtures.testing.ts';
import { StatusManager } from './status-manager.ts';

const ready = { type: 'Ready', status: 'True', lastTransitionTime: '2026-01-01T00:00:00Z' };
const running: PodStatus = { phase: 'Running', conditions: [ready], hostIPs: [{ ip: '192.0.2.1' }] };
let fixture: CoreFixture;
let manager: StatusManager;
const api = () => fixture.client.resource(pods);
const overwrite = (status: PodStatus) =>
  api().patch('ns', 'p', { type: 'strategic', body: { status } }, { subresource: 'status' });
async function settled() {
  await fixture.clock.advance(1000);
  return api().get('ns', 'p');
}

beforeEach(async () => {
  fixture = coreFixture();
  manager = new StatusManager(fixture.client, fixture.clock, silent);
  manager.set(await api().create('ns', { metadata: { name: 'p' }, spec: { containers: [container('a')] } }), running);
  await settled();
  return () => fixture[Symbol.asyncDispose]();
});

it.each<PodStatus>([
  { conditions: [{ type: 'Ready', status: 'False', reason: 'NodeNotReady' }] },
  { phase: 'Unknown' },
  { reason: 'NodeLost' },
  { podIP: '10.0.0.9', podIPs: [{ ip: '10.0.0.9' }] },
  { hostIPs: [{ ip: '192.0.2.9' }] },
])('repairs a status overwritten with %j', async (status) => {
  const before = await settled();
  manager.observe(await overwrite(status));
  expect((await settled()).status).toEqual(before.status);
});

it.each<PodStatus>([{ conditions: [{ type: 'example.com/gate', status: 'True' }] }, { phase: 'Failed' }])(
  'keeps %j',
  async (status) => {
    const pod = await overwrite(status);
    manager.set(pod, running);
    expect(await settled()).toEqual(pod);
    expect(manager.current(pod).status.phase).toBe(pod.status.phase);
  },
);

it('writes a reverted status although the stale informer copy already matches it', async () => {
  const stale = await settled();
  manager.set(stale, { ...running, conditions: [{ ...ready, status: 'False' }] });
  await settled();
  manager.set(stale, running);
  expect((await settled()).status).toEqual(stale.status);
});

it("removes the scheduler's evaluation of a resize once that is deferred again or no longer", async () => {
  const deferred = { type: 'PodResizePending', status: 'True', reason: 'Deferred' };
  const evaluate = async () =>
    manager.observe(await overwrite({ conditions: [{ ...RESIZE_EVALUATED, status: 'True' }] }));
  const types = async () => (await settled()).status.conditions?.map(({ type }) => type).sort();
  const pod = await settled();
  manager.set(pod, { ...running, conditions: [ready, deferred] });
  await settled();
  await evaluate();
  expect(await types()).toEqual(['PodResizePending', 'Ready', 'SchedulerEvaluationCompleted']);
  manager.deferredAgain(pod.metadata.uid);
  expect(await types()).toEqual(['PodResizePending', 'Ready']);
  await evaluate();
  expect(await types()).toEqual(['PodResizePending', 'Ready', 'SchedulerEvaluationCompleted']);
  manager.set(await settled(), running);
  expect(await types()).toEqual(['Ready']);
});
