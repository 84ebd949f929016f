import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { basename, join } from 'node:path';
import { getCallSites } from 'node:util';
import { findProgram } from '../../../src/lib/process/find-program.ts';
import { missingPackages } from '../../../src/machine/host/checks/preflight.ts';

/**
 * For `skipIf`: whether any of these requirements is unmet. It prints why, since Vitest reports a skip without a reason.
 * Each function below returns such a reason in one line, or undefined if the requirement is met.
 */
export function unmet(...reasons: readonly (string | undefined)[]): boolean {
  const reason = reasons.find((one) => one !== undefined);
  if (reason === undefined) return false;
  const file = getCallSites()[1]?.scriptName.replace(/\?.*/, '') ?? '';
  console.log(`${basename(file)} skips tests: ${reason}`);
  return true;
}

export const whyNoRoot = (): string | undefined => (process.getuid?.() === 0 ? undefined : 'not root');

/** Root in a container may be unable to create namespaces, and then cannot mount either. */
export function whyNoNamespaces(): string | undefined {
  const canUnshare = () => spawnSync('unshare', ['--mount', '--net', '--pid', '--fork', 'true']).status === 0;
  return whyNoRoot() ?? (canUnshare() ? undefined : 'cannot create namespaces');
}

/** For `TestNetwork`. */
export const whyNoTestNetwork = (): string | undefined => whyNoNamespaces() ?? whyNoProgram('ip', 'nft');

export function whyNoContainers(): string | undefined {
  if (process.platform !== 'linux') return 'not Linux';
  if (whyNoRoot()) return whyNoRoot();
  const missing = missingPackages();
  if (missing.length) return `missing packages: ${missing.join(', ')}`;
  if (spawnSync('/bin/busybox', ['true']).status !== 0) return 'missing package: busybox-static';
  return undefined;
}

/** The kubectl for tests: $KUBECTL, or else the one on PATH. */
export const kubectlProgram = process.env.KUBECTL ?? 'kubectl';

export function whyNoKubectl(): string | undefined {
  const { status, stdout } = spawnSync(kubectlProgram, ['version', '--client', '--output=json'], { encoding: 'utf8' });
  if (status !== 0) return 'no kubectl';
  const minor = /"minor":\s*"(\d+)/.exec(stdout)?.[1];
  return Number(minor) >= 32 ? undefined : `kubectl 1.${minor} is older than 1.32`;
}

/** The Helm for tests: $HELM, or else the one on PATH. */
export const helmProgram = process.env.HELM ?? 'helm';

export function whyNoHelm(): string | undefined {
  const { stdout } = spawnSync(helmProgram, ['version', '--short'], { encoding: 'utf8' });
  return stdout?.startsWith('v4.') ? undefined : 'no Helm 4 (variable HELM or PATH)';
}

/** The releases whose data directories every later version must open. */
export const releases = [
  { commit: 'dfa2ba8', version: '0.1.0', storeFormat: 1 },
  { commit: '3200725a', version: '0.1.0', storeFormat: 2 },
  { commit: '5854a4e4', version: '0.2.0', storeFormat: 3 },
] as const;

export function whyNoRelease(): string | undefined {
  const missing = releases.find(
    ({ commit }) => spawnSync('git', ['cat-file', '-e', commit], { cwd: import.meta.dirname }).status !== 0,
  );
  return missing && `commit ${missing.commit} is not in this clone (git fetch --unshallow)`;
}

/** A program or folder that `scripts/install.sh` puts into .tools. */
export const toolPath = (path: string): string => join(import.meta.dirname, '../../../.tools', path);

/** The oldest Node that package.json allows, installed by `make test`. */
export const oldestNode = toolPath('oldest-node/node_modules/node/bin/node');

export function whyNoOldestNode(): string | undefined {
  return existsSync(oldestNode) ? undefined : 'no Node 22.12 in .tools (sh scripts/install.sh test)';
}

/** Installed by `make test`. As a development dependency, its 280 packages would slow down every install from source. */
export const jestProgram = toolPath('jest/node_modules/jest/bin/jest.js');

export function whyNoJest(): string | undefined {
  return existsSync(jestProgram) ? undefined : 'no Jest in .tools (sh scripts/install.sh test)';
}

/** Debian packages that `make test` downloads, and their files in root/. */
export const podmanDir = toolPath('podman');

export function whyNoPodman(): string | undefined {
  return existsSync(podmanDir) ? undefined : 'no Podman in .tools (sh scripts/install.sh test, as root on Debian)';
}

/** The directory with etcd and Kubernetes' own programs. */
export const peerDir = (): string => process.env.KUBERNETES_PEER ?? toolPath('kubernetes/bin');

export function whyNoPeer(...names: string[]): string | undefined {
  const missing = names.filter((name) => !existsSync(join(peerDir(), name)));
  return missing.length ? `no ${missing.join(', ')} in ${peerDir()} (sh scripts/install.sh long)` : undefined;
}

export function whyNoProgram(...names: string[]): string | undefined {
  const missing = names.filter((name) => !findProgram(name));
  return missing.length ? `no ${missing.join(', ')}` : undefined;
}

/** Every reason for which tests would skip on this machine. */
export function missingTestTools(): string[] {
  const programs = ['etcd', 'etcdctl', 'docker-registry', 'skopeo', 'zstd', 'curl', 'chromium', 'systemd-analyze'];
  return [
    whyNoContainers(),
    whyNoKubectl(),
    whyNoHelm(),
    whyNoRelease(),
    whyNoOldestNode(),
    whyNoJest(),
    whyNoPodman(),
    whyNoProgram(...programs, 'shellcheck'),
  ].filter((reason) => reason !== undefined);
}
