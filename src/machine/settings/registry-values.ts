import type { RegistryFlags } from '../../node/container-runtime/containerd/registry-flags.ts';
import type { SettingValues } from './values.ts';

/** The registry settings among an agent's. */
export const registryFlagsOf = (agent: SettingValues): RegistryFlags => ({
  registryMirror: agent.all('registry-mirror'),
  insecureRegistry: agent.all('insecure-registry'),
  registryCa: agent.all('registry-ca'),
});
