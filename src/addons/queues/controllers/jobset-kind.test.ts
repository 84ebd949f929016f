import { expect, test } from 'vitest';
import { storedPod } from '../../../../test/support/pods.ts';
import type { JobSet } from '../api/jobset.ts';
import { jobSetKind } from './jobset-kind.ts';

test("a second admission replaces the first one's placement", () => {
  const { metadata, spec } = storedPod('a', { nodeSelector: { own: 'yes' } });
  const set: JobSet = {
    apiVersion: 'jobset.x-k8s.io/v1alpha2',
    kind: 'JobSet',
    metadata,
    spec: { replicatedJobs: [{ name: 'w', template: { spec: { template: { metadata: {}, spec } } } }] },
  };
  const admit = (one: JobSet, nodeSelector: Record<string, string>) =>
    jobSetKind.resumed(one, 'a', new Map([['w', { count: 1, placement: { nodeSelector, tolerations: [] } }]]));
  const [job] = admit(admit(set, { spot: 'yes' }), { reserved: 'yes' }).spec.replicatedJobs ?? [];
  expect(job?.template.spec.template.spec.nodeSelector).toEqual({ own: 'yes', reserved: 'yes' });
});
