import { expect, test } from 'vitest';
import { metricsText, Registry } from '../../../lib/metrics.ts';
import { VolumeMetrics, volumePlugin } from './volume-metrics.ts';

test('operations are timed by plugin and outcome', async () => {
  const registry = new Registry();
  let now = 0;
  const metrics = new VolumeMetrics(registry, { now: () => now });
  await metrics.time('unmount', [{ secret: {} }, { secret: {} }].map(volumePlugin), async () => (now += 2000));
  const failing = () => Promise.reject(new Error('no driver'));
  await expect(metrics.time('mount', [volumePlugin({ csi: {} })], failing)).rejects.toThrow('no driver');
  expect(metricsText(registry).match(/(?<=_sum).*/g)).toEqual([
    '{migrated="false",operation_name="volume_unmount",status="success",volume_plugin="kubernetes.io/secret"} 4',
    '{migrated="false",operation_name="volume_mount",status="fail-unknown",volume_plugin="kubernetes.io/csi"} 0',
  ]);
});
