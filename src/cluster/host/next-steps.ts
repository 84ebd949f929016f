import { findProgram } from '../../utils/find-program.ts';
import { kubernetesVersion } from '../../utils/version.ts';
import { commandFor } from '../data-dir/invocation.ts';
import type { ClusterPaths } from '../data-dir/paths.ts';

/** https://kubernetes.io/docs/tasks/tools/install-kubectl-linux/ */
export function kubectlInstallHint(nodeArch: string): string {
  const goArch: Readonly<Record<string, string>> = { x64: 'amd64', ppc64: 'ppc64le' };
  return `kubectl was not found on PATH. To install it:
  curl -fLO https://dl.k8s.io/release/${kubernetesVersion}/bin/linux/${goArch[nodeArch] ?? nodeArch}/kubectl
  ${process.env.SUDO_USER ? 'sudo ' : ''}install -m 0755 kubectl /usr/local/bin/kubectl`;
}

/** Paragraphs that follow a successful `skiff up`. */
export function nextSteps(paths: ClusterPaths, started: boolean): string[] {
  const examples = `Try:
  kubectl get nodes
  kubectl create deployment web --image=IMAGE --replicas=3
  ${commandFor(paths, 'image load FILE')}    # an image archive, without a registry
  ${commandFor(paths, 'status')}`;
  return [...(findProgram('kubectl') ? [] : [kubectlInstallHint(process.arch)]), ...(started ? [examples] : [])];
}
