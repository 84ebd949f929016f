import { expect, test } from 'vitest';
import { NAMESPACE } from '../../../../test/support/controller-cluster.ts';
import { ReadCounter, times } from '../../../../test/support/read-counter.ts';
import { testScheduler } from '../../../../test/support/test-scheduler.ts';
import { pods } from '../../../kube/api/core/v1.gen.ts';
import { makePod } from '../fixtures.testing.ts';
import { podInfo } from './pod-info.ts';
import { withEffectiveRequests } from './resized-pods.ts';

const resourcesOf = (cpu: string) => ({ requests: { cpu }, limits: { cpu } });
const runningWith = (cpu: string) => ({
  containerStatuses: [
    { name: 'c', image: 'i', state: { running: {} }, resources: resourcesOf(cpu), allocatedResources: { cpu } },
  ],
});

test.each([
  ['shrinks keeps its room until the kubelet applies the resize', '2', '1', runningWith('1')],
  [
    'grows is charged for the new size unless that is infeasible',
    '1',
    '2',
    { conditions: [{ type: 'PodResizePending', status: 'True', reason: 'Infeasible' }] },
  ],
])('a pod that %s', async (_, from, to, status) => {
  await using cluster = await testScheduler({}, { a: 2 });
  await cluster.addPod('resized', {}, { cpu: from });
  await cluster.report('resized', runningWith(from));
  const body = { spec: { containers: [{ name: 'c', resources: resourcesOf(to) }] } };
  await cluster.client
    .resource(pods)
    .patch(NAMESPACE, 'resized', { type: 'strategic', body }, { subresource: 'resize' });
  await cluster.addPod('other');
  expect(await cluster.outcome('other')).toMatch('Insufficient cpu');
  await cluster.report('resized', status);
  await cluster.advance(1000);
  expect(await cluster.outcome('other')).toBe('a');
});

test.each([
  ['cpu', '10m', '500m', { milliCpu: 600 }],
  ['memory', '10Mi', '500Mi', { memory: 700 * 2 ** 20 }],
])(
  'scores count the %s that a shrinking container holds, even if an init container sets the total',
  (name, to, from, nonZero) => {
    const requesting = (amount: string) => ({ resources: { requests: { [name]: amount } } });
    const initContainers = [
      { name: 'init', ...requesting(from) },
      { name: 'sidecar', restartPolicy: 'Always' as const },
    ];
    const pod = makePod({ spec: { initContainers, containers: [{ name: 'c', ...requesting(to) }] } });
    const state = { ready: true, restartCount: 0, image: 'i', imageID: 'i', state: {}, lastState: {} };
    const info = podInfo({
      ...pod,
      metadata: { ...pod.metadata, generation: 2 },
      status: { ...pod.status, containerStatuses: [{ ...state, name: 'c', ...requesting(from) }] },
    });
    const effective = withEffectiveRequests(info);
    expect(effective).toMatchObject({ requests: info.requests, nonZero });
    expect(withEffectiveRequests(effective)).toBe(effective);
  },
);

test('containers are matched to their statuses in linear time', () => {
  const readsWith = (count: number) => {
    const counter = new ReadCounter();
    const pod = makePod({ spec: { containers: times(count, (i) => ({ name: `c${i}` })) } });
    const state = { ready: true, restartCount: 0, image: 'i', imageID: 'i', state: {}, lastState: {} };
    const containerStatuses = times(count, (i) =>
      counter.watch({ ...state, name: `c${i}`, resources: { requests: { cpu: '1' } } }),
    );
    const resized = {
      ...pod,
      metadata: { ...pod.metadata, generation: 2 },
      status: { ...pod.status, containerStatuses },
    };
    expect(withEffectiveRequests(podInfo(resized)).requests.milliCpu).toBe(count * 1000);
    return counter.reads;
  };
  expect(readsWith(200)).toBe(10 * readsWith(20));
});
