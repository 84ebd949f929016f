import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { thermalThrottlePaths } from './thermal-paths.ts';

it('lists the counters of the CPUs that have them', () => {
  const dir = mkdtempSync(join(tmpdir(), 'skiff-cpus-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  for (const path of ['cpu0', 'cpu12/thermal_throttle', 'cpufreq']) mkdirSync(join(dir, path), { recursive: true });
  expect(thermalThrottlePaths(dir)).toEqual([join(dir, 'cpu12/thermal_throttle')]);
  expect(thermalThrottlePaths(join(dir, 'missing'))).toEqual([]);
});
