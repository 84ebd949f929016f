import { expect, test } from 'vitest';
import { withoutAdmission } from './queued-objects.ts';

const metadata = { name: 'a', uid: '1', resourceVersion: '1', creationTimestamp: '' };
const submitted = { metadata: {}, spec: { nodeSelector: { disk: 'ssd' } } };
const admitted = {
  metadata: { labels: { 'kueue.x-k8s.io/podset': 'main' }, annotations: { 'kueue.x-k8s.io/workload': 'job-a' } },
  spec: { nodeSelector: { disk: 'ssd', flavor: 'spot' }, tolerations: [{ key: 'spot' }] },
};
const objectWith = (kind: string, spec: object) => ({
  apiVersion: 'v1',
  kind,
  metadata,
  spec: { suspend: false, ...spec },
});

test('a Job that was admitted in part gets its own parallelism and placement back', () => {
  const podSets = [{ name: 'main', count: 9, minCount: 1, template: submitted }];
  expect(withoutAdmission(objectWith('Job', { parallelism: 2, template: admitted }), podSets)).toEqual(
    objectWith('Job', { parallelism: 9, template: submitted }),
  );
});

test('each Job of a JobSet gets the placement of its own pod set back', () => {
  const setOf = (template: object) =>
    objectWith('JobSet', { replicatedJobs: [{ name: 'b', template: { spec: { template } } }] });
  const podSets = [
    { name: 'a', template: admitted },
    { name: 'b', template: submitted },
  ];
  expect(withoutAdmission(setOf(admitted), podSets)).toEqual(setOf(submitted));
});
