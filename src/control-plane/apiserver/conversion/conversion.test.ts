import { expect, test } from 'vitest';
import { inVersion } from './conversion.ts';

const metric = (name: string, averageUtilization: number) => ({
  type: 'Resource',
  resource: { name, current: { averageUtilization } },
});

test.each([
  [[metric('cpu', 40)], 40],
  [[metric('memory', 70), metric('cpu', 0)], 0],
  [[metric('memory', 70)], undefined],
])('autoscaling/v1 shows the current metrics %j as the CPU utilization %s', (currentMetrics, expected) => {
  const type = { apiVersion: 'autoscaling/v2', kind: 'HorizontalPodAutoscaler' };
  const scaler = { ...type, metadata: {}, spec: { maxReplicas: 1 }, status: { currentMetrics } };
  const { status } = Object(inVersion(scaler, 'autoscaling/v1')?.object);
  expect(status.currentCPUUtilizationPercentage).toBe(expected);
});
