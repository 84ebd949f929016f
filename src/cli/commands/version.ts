import { Command } from 'commander';
import { kubernetesVersion, skiffCommit, skiffVersion } from '../../utils/version.ts';

export const versionLine = `skiff ${skiffVersion} (commit ${skiffCommit}), speaks Kubernetes ${kubernetesVersion}, runs on Node ${process.version}`;

export function versionCommand(): Command {
  return new Command('version').description('Print the version').action(() => console.log(versionLine));
}
