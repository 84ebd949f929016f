import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

/** The CPUs' counters of thermal throttling. They tell a container about the load of others, so Kubernetes masks them. */
export function thermalThrottlePaths(cpusDir = '/sys/devices/system/cpu'): string[] {
  const cpus = existsSync(cpusDir) ? readdirSync(cpusDir).filter((name) => /^cpu\d+$/.test(name)) : [];
  return cpus.map((name) => join(cpusDir, name, 'thermal_throttle')).filter(existsSync);
}
