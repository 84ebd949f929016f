// JavaScript callers and test runners that skip type checks get no help from the compiler.
import type { TestClusterOptions } from './test-cluster.ts';

const known: Readonly<Record<keyof TestClusterOptions, true>> = {
  nodes: true,
  capacity: true,
  labels: true,
  simulation: true,
  kubernetesVersion: true,
  featureGates: true,
  addons: true,
  schedulerConfig: true,
  https: true,
  clock: true,
  random: true,
  log: true,
};

/** An unknown option is no error, because programs for earlier releases may pass one. */
export function checkOptions(options: TestClusterOptions, warn: (text: string) => void): void {
  for (const name of ['featureGates', 'addons'] as const)
    if (!Array.isArray(options[name] ?? [])) throw new TypeError(`${name} must be an array of names`);
  for (const name of Object.keys(options).filter((one) => !Object.hasOwn(known, one)))
    warn(`startCluster: there is no option "${name}", so it is ignored; choose from ${Object.keys(known).join(', ')}`);
}
