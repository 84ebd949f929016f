import { expect, test } from 'vitest';
import { testClusterAt } from '../../../../../test/support/controller-cluster.ts';
import { podDraft } from '../../../../../test/support/pods.ts';
import { pods } from '../../../../kube/api/core/v1.gen.ts';
import { defaultGates } from '../../../../kube/api/feature-gates.ts';
import { validatePodUpdate } from './pod-update.ts';
import { withoutTolerated } from './tolerated.ts';

test('a pod of 1.35 whose init container restarts on a resize can be updated in 1.36', async ({ onTestFinished }) => {
  const cluster = await testClusterAt(35);
  onTestFinished(() => cluster.stop());
  const resizePolicy = [{ resourceName: 'memory', restartPolicy: 'RestartContainer' }] as const;
  const pod = await cluster.create(
    pods,
    podDraft('p', { initContainers: [{ name: 'init', image: 'a', resizePolicy }] }),
  );
  const found = validatePodUpdate({ ...pod, spec: { ...pod.spec, activeDeadlineSeconds: 1 } }, pod);
  const version = { minor: 36, gates: defaultGates(36) } as const;
  expect(withoutTolerated(found, pod.spec, version)).toEqual([]);
  expect(withoutTolerated(found, { ...pod.spec, initContainers: [] }, version)).toMatchObject([
    { field: 'spec.initContainers[0].resizePolicy[0].restartPolicy' },
  ]);
});
