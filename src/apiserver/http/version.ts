import { kubernetesMinor, kubernetesVersion, skiffCommit, skiffVersion } from '../../utils/version.ts';

/** The response to GET /version (k8s.io/apimachinery version.Info). */
export const version = {
  major: '1',
  minor: String(kubernetesMinor),
  emulationMajor: '1',
  emulationMinor: String(kubernetesMinor),
  minCompatibilityMajor: '1',
  minCompatibilityMinor: String(kubernetesMinor - 1),
  gitVersion: kubernetesVersion,
  gitCommit: skiffCommit,
  gitTreeState: '',
  buildDate: '1970-01-01T00:00:00Z',
  goVersion: '',
  // No field of its own for Skiff's version: the Java client refuses unknown ones.
  compiler: `node ${process.version} (skiff ${skiffVersion})`,
  platform: `linux/${process.arch === 'x64' ? 'amd64' : process.arch}`,
};
