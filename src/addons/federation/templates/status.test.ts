import { expect, test } from 'vitest';
import { aggregateStatus } from './status.ts';

const metadata = { name: 'web', uid: 'u', resourceVersion: '1', creationTimestamp: '', generation: 2 };
const template = {
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata,
  spec: { replicas: 4 },
  status: { observedGeneration: 1 },
};
const report = (cluster: string, wanted: number, ready: number, more = {}, current = true) => ({
  cluster,
  wanted,
  current,
  status: { replicas: wanted, updatedReplicas: wanted, readyReplicas: ready, availableReplicas: ready, ...more },
});
const status = (duplicated: boolean, ...reports: ReturnType<typeof report>[]) =>
  aggregateStatus('apps/Deployment', template, reports, duplicated);

test('sums divided replicas, and shows the slowest of duplicated ones', () => {
  expect(status(false, report('a', 1, 1), report('b', 3, 1))).toMatchObject({
    observedGeneration: 2,
    replicas: 4,
    availableReplicas: 2,
  });
  expect(status(true, report('a', 4, 4), report('b', 4, 1))).toMatchObject({
    replicas: 4,
    availableReplicas: 1,
    unavailableReplicas: 3,
  });
});

test('a rollout is not done while one cluster has an old copy or old pods', () => {
  expect(status(true, report('a', 4, 4), report('b', 4, 4, {}, false))).toMatchObject({ observedGeneration: 1 });
  expect(status(true, report('a', 4, 4), report('b', 4, 4, { replicas: 5 }))).toMatchObject({
    replicas: 5,
    updatedReplicas: 4,
  });
});

test('a missed progress deadline in one cluster fails the rollout', () => {
  const progressing = (value: string, reason: string) => ({
    conditions: [{ type: 'Progressing', status: value, reason, message: 'm' }],
  });
  const reports = [
    report('a', 2, 2, progressing('True', 'NewReplicaSetAvailable')),
    report('b', 2, 0, progressing('False', 'ProgressDeadlineExceeded')),
  ];
  expect(status(false, ...reports)?.conditions).toMatchObject([
    { reason: 'ProgressDeadlineExceeded', message: 'b: m' },
  ]);
});
