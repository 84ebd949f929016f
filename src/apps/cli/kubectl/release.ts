import { posix, win32 } from 'node:path';
import { gitVersion, newClusterMinor } from '../../../lib/kubernetes-version.ts';
import { goArchitecture } from '../../../lib/process/go-architecture.ts';

export interface Machine {
  readonly platform: NodeJS.Platform;
  readonly arch: string;
  readonly home: string;
  readonly env: Readonly<NodeJS.ProcessEnv>;
}

const GO_SYSTEMS: Readonly<Record<string, string>> = { linux: 'linux', darwin: 'darwin', win32: 'windows' };

export const kubectlFileName = (platform: NodeJS.Platform): string =>
  platform === 'win32' ? 'kubectl.exe' : 'kubectl';

/** Where Kubernetes publishes the kubectl for this machine, and where Skiff keeps it. */
export function kubectlRelease({ platform, arch, home, env }: Machine): { url: string; file: string } {
  const target = [GO_SYSTEMS[platform] ?? platform, goArchitecture(arch)];
  const name = kubectlFileName(platform);
  const mirror = (env.SKIFF_KUBECTL_MIRROR || 'https://dl.k8s.io/release').replace(/\/+$/, '');
  const { join } = platform === 'win32' ? win32 : posix;
  const cache = env.XDG_CACHE_HOME || (platform === 'win32' && env.LOCALAPPDATA) || join(home, '.cache');
  return {
    url: [mirror, gitVersion(newClusterMinor), 'bin', ...target, name].join('/'),
    file: join(cache, 'skiff', 'kubectl', [gitVersion(newClusterMinor), ...target].join('-'), name),
  };
}
