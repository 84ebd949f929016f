import { beforeAll, expect, it } from 'vitest';
import { eventually } from '../support/eventually.ts';
import type { BorrowCluster } from '../support/hosts/shared-cluster.ts';
import type { SkiffCluster } from '../support/hosts/skiff-cluster.ts';
import { busyboxImageName } from '../support/hosts/workloads/busybox-image.ts';

export function scalingSuite(borrow: BorrowCluster): void {
  let cluster: SkiffCluster;

  beforeAll(async () => {
    cluster = await borrow();
    const labels = { app: 'busy' };
    // Uses half a CPU indefinitely.
    const busy = {
      name: 'c',
      image: busyboxImageName,
      command: ['sh', '-c', 'while :; do i=0; while [ $i -lt 20000 ]; do i=$((i+1)); done; sleep 0.02; done'],
      resources: { requests: { cpu: '20m' }, limits: { cpu: '100m' } },
    };
    await cluster.apply({
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { name: 'busy' },
      spec: {
        selector: { matchLabels: labels },
        template: { metadata: { labels }, spec: { terminationGracePeriodSeconds: 0, containers: [busy] } },
      },
    });
    await cluster.apply({
      apiVersion: 'autoscaling/v2',
      kind: 'HorizontalPodAutoscaler',
      metadata: { name: 'busy' },
      spec: {
        scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'busy' },
        maxReplicas: 2,
        metrics: [
          { type: 'Resource', resource: { name: 'cpu', target: { type: 'Utilization', averageUtilization: 50 } } },
        ],
      },
    });
    await cluster.kubectl('rollout status deployment busy --timeout=60s');
  });

  it('reports container usage, and autoscales a busy Deployment', async () => {
    await eventually(async () =>
      expect(await cluster.kubectl('top pods --no-headers')).toMatch(/^busy-\S+\s+[1-9]\d*m\s+\d+Mi/),
    );
    expect(await cluster.kubectl('top nodes --no-headers')).toMatch(/^node-a\s+[1-9]\d*m\s+\d+%\s+\d+Mi\s+\d+%/);
    await eventually(async () =>
      expect(await cluster.kubectl('get deployment busy -o jsonpath={.spec.replicas}')).toBe('2'),
    );
    expect(await cluster.kubectl('get hpa busy --no-headers')).toMatch(
      /^busy\s+Deployment\/busy\s+cpu: \d{2,}%\/50%\s+1\s+2\s/,
    );
    expect(await cluster.kubectl('describe hpa busy')).toMatch(
      /SuccessfulRescale .* New size: 2; reason: cpu resource utilization \(percentage of request\) above target/,
    );
  });

  it("serves pod and node usage in the kubelet's stats summary", async () => {
    const summary = JSON.parse(await cluster.kubectl('get --raw /api/v1/nodes/node-a/proxy/stats/summary'));
    const busy = summary.pods.find(({ podRef }: { podRef: { name: string } }) => podRef.name.startsWith('busy-'));
    const some = expect.toSatisfy((value: unknown) => typeof value === 'number' && value > 0);
    expect(busy).toMatchObject({
      containers: [
        { name: 'c', cpu: { usageCoreNanoSeconds: some }, memory: { workingSetBytes: some, rssBytes: some } },
      ],
      cpu: { usageCoreNanoSeconds: some },
      network: { name: 'eth0', rxBytes: some },
      volume: [{ name: expect.stringMatching(/^kube-api-access-/), usedBytes: some }],
      'ephemeral-storage': { usedBytes: some, capacityBytes: some },
      process_stats: { process_count: some },
    });
    expect(summary.node).toMatchObject({
      fs: { capacityBytes: some },
      runtime: { imageFs: { usedBytes: some } },
      rlimit: { maxpid: some },
      systemContainers: [{ name: 'pods', cpu: { usageCoreNanoSeconds: some } }],
    });
  });
}
