import { addonClis } from '../../addons/cli-catalog.ts';
import { checkAddons } from '../../addons/manager/exports.ts';
import { leases } from '../../kube/api/coordination/v1.gen.ts';
import { nodes, persistentvolumes, pods } from '../../kube/api/core/v1.gen.ts';
import { isNotFound, isReason } from '../../kube/api/machinery/errors.ts';
import { readBackupStatuses } from '../../kube/client/backup-status.ts';
import type { Client } from '../../kube/client/client.ts';
import { loadKubeconfig } from '../../kube/client/http/kubeconfig.ts';
import type { CheckResult } from '../../lib/check-result.ts';
import { messageOf } from '../../lib/errors/message-of.ts';
import { skiffCommit, skiffVersion } from '../../lib/version.ts';
import { dropInErrorFile } from '../../node/container-runtime/containerd/containerd.ts';
import { CriClient } from '../../node/container-runtime/cri/client.ts';
import { readIfPresent } from '../data-dir/files.ts';
import { commandFor } from '../data-dir/invocation.ts';
import { logFile } from '../data-dir/log-files.ts';
import { noClusterCause, noClusterRemedy } from '../data-dir/no-cluster.ts';
import { type ClusterPaths, clusterPaths } from '../data-dir/paths.ts';
import { isSimulatedCluster } from '../data-dir/simulated.ts';
import { checkMember, isMember } from '../ha/etcd/exports.ts';
import { checkManifests } from '../manifests/exports.ts';
import { checkFloatingAddress, checkSecretsEncryption } from '../membership/exports.ts';
import { withClient } from '../pki/connect.ts';
import type { Component } from '../settings/model/flags.ts';
import { checkState } from '../state-checks/state-health.ts';
import { checkQuarantine } from '../supervisor/crash-guard/check.ts';
import {
  findInstallation,
  type Installation,
  localKubeconfig,
  nodeIdentity,
  startCommand,
  valuesOf,
} from '../supervisor/installation.ts';
import { isSuspended } from '../supervisor/process.ts';
import { type ComponentState, componentState, removedNodeOf } from '../supervisor/supervision.ts';
import { checkBackups } from './checks/backup-check.ts';
import { checkBuild } from './checks/build-check.ts';
import { checkCertificates } from './checks/certificate-checks.ts';
import { checkNodeStatus, checkProcess, failed, passed, summarizeNodes } from './checks/checks.ts';
import { checkClock } from './checks/clock-checks.ts';
import { checkDisks } from './checks/disk-checks.ts';
import { checkFirewall } from './checks/firewall-check.ts';
import { checkMemory } from './checks/memory-check.ts';
import { checkHiddenHostDirs, checkMountPropagation } from './checks/mount-checks.ts';
import { checkNetwork } from './checks/network-checks.ts';
import { checkProxy } from './checks/proxy-check.ts';
import { checkRestore } from './checks/restore-check.ts';
import { checkRetirements } from './checks/retirement-check.ts';
import { checkClusterSettings } from './checks/settings-check.ts';
import { checkStoreSpace } from './checks/store-check.ts';
import { checkUpgrade } from './checks/upgrade-check.ts';
import { checkEncryption } from './checks/wireguard-checks.ts';
import { checkWorkers } from './checks/worker-checks.ts';
import { checkUserKubeconfigs } from './kubeconfig/kubeconfig-expiry.ts';
import { failureMessage, recentLines } from './logs/log-reader.ts';
import { privateDirsOf } from './node-paths/node-mounts.ts';
import { workersOf } from './nodes/topology.ts';
import { checkRegistry } from './registry/check.ts';
import { externalRuntimeSocket } from './teardown/external-runtime.ts';

const RUNTIME_TIMEOUT_MS = 5000;
const LIST_TIMEOUT_MS = 30_000;

/** The output of `skiff status -o json`. */
export interface StatusReport {
  readonly healthy: boolean;
  readonly state: 'absent' | 'stopped' | 'running';
  /** This command's version; the `version` check covers the running processes. */
  readonly version: string;
  readonly commit: string;
  readonly dataDir: string;
  readonly components: readonly Component[];
  readonly checks: readonly CheckResult[];
}

/** Diagnoses the applications. `explainCommand` is the command that shows the causes. */
export type WorkloadCheck = (client: Client, explainCommand: string, now: number) => Promise<CheckResult>;

/** Checks what runs from a data directory, down to the pods' data path. */
export async function status(dataDir: string, checkWorkloads: WorkloadCheck): Promise<StatusReport> {
  const paths = clusterPaths(dataDir);
  const installation = findInstallation(paths);
  const components = installation?.components ?? [];
  const simulated = isSimulatedCluster(paths.dataDir);
  const report = (state: StatusReport['state'], checks: readonly CheckResult[]): StatusReport => ({
    healthy: checks.every(({ healthy }) => healthy),
    state,
    version: skiffVersion,
    commit: skiffCommit,
    dataDir: paths.dataDir,
    components,
    checks: simulated ? [passed('driver', 'simulated: pods run no program'), ...checks] : checks,
  });
  if (!installation || components.length === 0)
    return report('absent', [failed('cluster', noClusterCause(paths), noClusterRemedy(paths))]);
  // Processes are found through /proc; other platforms have only the API checks.
  const states = { server: await componentState(paths, 'server'), agent: await componentState(paths, 'agent') };
  if (process.platform !== 'linux' && !(simulated && states.server.mode === 'stopped'))
    return report('running', [...(await checkApi(installation, checkWorkloads)), ...checkQuarantine(paths.quarantine)]);
  if (components.every((component) => states[component].mode === 'stopped'))
    return report('stopped', [
      ...(await checkUpgrade(paths)),
      failed('cluster', `The cluster in ${paths.dataDir} is stopped.`, `Start it: ${startCommand(installation)}`),
    ]);
  const nodeChecks =
    states.agent.mode === 'stopped' ? [] : [checkRuntime(installation), checkNetwork(paths), checkMountPropagation()];
  const workers = workersOf(paths, installation.settings);
  const withOwnDirs = [...(paths.clusterId === '' ? [] : [{ ...nodeIdentity(installation), paths }]), ...workers];
  const checks = await Promise.all([
    checkUpgrade(paths),
    components.map((component) => checkComponent(installation, component, states[component])),
    checkMember(paths),
    checkClusterSettings(installation),
    checkApi(installation, checkWorkloads),
    ...nodeChecks,
    simulated ? [] : checkFirewall(paths),
    checkWorkers(paths, workers),
    withOwnDirs.flatMap((node) => checkHiddenHostDirs(node.name, privateDirsOf(node.paths).hidingHosts())),
    states.server.pid === undefined ? [] : checkState(paths, states.server.pid),
    states.server.pid === undefined ? [] : checkManifests(paths.manifestsReport),
    states.server.pid === undefined ? [] : checkQuarantine(paths.quarantine),
    checkRegistry(installation.settings, commandFor(paths, 'logs server')),
    checkProxy(paths),
    checkDisks(paths),
    checkClock(installation),
    checkCertificates(paths, Date.now()),
    checkUserKubeconfigs(paths, Date.now()),
  ]);
  return report('running', checks.flat());
}

function checkComponent(installation: Installation, component: Component, state: ComponentState): CheckResult {
  const { paths } = installation;
  return checkProcess(component, {
    ...state,
    suspended: state.pid !== undefined && isSuspended(state.pid),
    removedNode: removedNodeOf(paths, component, state.pid),
    lastMessage: failureMessage(recentLines(logFile(paths, component)).slice(-3)),
    commands: { start: startCommand(installation), logs: commandFor(paths, `logs ${component}`) },
  });
}

async function checkApi(installation: Installation, checkWorkloads: WorkloadCheck): Promise<readonly CheckResult[]> {
  const { paths, components } = installation;
  const name = 'control plane';
  const isServer = components.includes('server');
  const node = components.includes('agent') ? nodeIdentity(installation) : undefined;
  const kubeconfig = localKubeconfig(installation);
  // A node with a bearer token stores no credentials. The Service check still reaches the API server.
  if (!kubeconfig) return [];
  const objects = async (client: Client) => {
    const own = node ? [await checkOwnNode(client, node.name, paths)] : [];
    const others = isServer ? (await client.resource(nodes).list('')).items : [];
    const local = [node?.name, ...(installation.settings?.workers ?? []).map((worker) => worker.name)];
    const checks = others
      .filter(({ metadata }) => !local.includes(metadata.name))
      .map((other) => checkNodeStatus(other));
    const metrics = isServer ? String(await client.raw('/metrics')) : '';
    const volumes = isServer ? (await client.resource(persistentvolumes).list('', { metadataOnly: true })).items : [];
    const addonChecks = isServer ? await checkAddons(client, addonClis) : [];
    return [
      await checkBuild(client, installation),
      ...checkMemory(metrics),
      // A supervised member's own check reports the alarm, with the command that clears it.
      ...(isMember(paths) ? [] : checkStoreSpace(metrics)),
      ...summarizeNodes([...own, ...checks]),
      ...(await checkEncryption(client)),
      await countPods(client, isServer ? undefined : node?.name),
      ...(isServer ? [await checkWorkloads(client, commandFor(paths, 'explain -A'), Date.now())] : []),
      ...addonChecks,
      ...(isServer ? checkBackups(await readBackupStatuses(client), commandFor(paths, 'logs server'), Date.now()) : []),
      ...checkRestore(volumes, commandFor(paths, 'volume list')),
      ...(isServer ? await checkRetirements(paths) : []),
      ...(isServer ? [...(await checkSecretsEncryption(client)), ...(await checkFloatingAddress(client, paths))] : []),
    ];
  };
  try {
    await withClient(kubeconfig, (client) => client.raw('/readyz'));
    return [
      passed(name, `ready at ${loadKubeconfig(kubeconfig).server}`),
      ...(await withClient(kubeconfig, objects, LIST_TIMEOUT_MS)),
    ];
  } catch (error) {
    const remedy = isServer
      ? `See its log: ${commandFor(paths, 'logs server')}`
      : /self-signed|unable to verify|signature failure/.test(messageOf(error))
        ? 'The server has another CA. If it was rebuilt, run the join command that "skiff token create" prints there.'
        : isReason(error, 'Unauthorized')
          ? 'The server refuses this node: it was retired, or its certificate has expired. To bring it back, run the join command that "skiff token create" prints there.'
          : 'Run "skiff status" on the server, and check the network between the two.';
    const failedChecks = messageOf(error)
      .match(/\[-\][^\n\\]*/g)
      ?.join(', ');
    return [failed(name, `not ready: ${failedChecks ?? messageOf(error)}`, remedy)];
  }
}

async function checkOwnNode(client: Client, name: string, paths: ClusterPaths): Promise<CheckResult> {
  try {
    const node = await client.resource(nodes).get('', name);
    const lease = await client.resource(leases).get('kube-node-lease', name);
    return checkNodeStatus(node, Date.now() - Date.parse(lease.spec.renewTime ?? ''));
  } catch (error) {
    if (!isNotFound(error)) throw error;
    return failed(`node ${name}`, 'not registered', `See the agent's log: ${commandFor(paths, 'logs agent')}`);
  }
}

/** A node may list only its own pods. */
async function countPods(client: Client, nodeName: string | undefined): Promise<CheckResult> {
  const fieldSelector = nodeName && `spec.nodeName=${nodeName}`;
  let [running, total] = [0, 0];
  let token: string | undefined;
  do {
    const page = await client.resource(pods).list('', { fieldSelector, limit: 500, continue: token });
    running += page.items.filter((pod) => pod.status.phase === 'Running').length;
    total += page.items.length;
    token = page.metadata.continue;
  } while (token);
  return passed('pods', `${running} running of ${total}`);
}

async function checkRuntime({ paths, launches }: Installation): Promise<CheckResult[]> {
  const external = externalRuntimeSocket(paths) ?? valuesOf({ launches }, 'agent').get('container-runtime-endpoint');
  const socket = external ?? paths.containerd.socket;
  const remedy = external ? "See the container runtime's log." : `See its log: ${commandFor(paths, 'logs containerd')}`;
  const cri = new CriClient(socket);
  try {
    const conditions = await cri.status(RUNTIME_TIMEOUT_MS);
    const unmet = conditions.find(({ type, status }) => !status && ['RuntimeReady', 'NetworkReady'].includes(type));
    const refused = readIfPresent(dropInErrorFile(paths.containerd.runDir));
    return [
      ...(refused ? [failed('runtime', 'containerd keeps its previous configuration', refused)] : []),
      unmet
        ? failed('runtime', `${unmet.type} is false: ${unmet.message}`, remedy)
        : passed('runtime', `ready at ${socket}`),
    ];
  } catch (error) {
    return [failed('runtime', `no answer from ${socket}: ${messageOf(error)}`, remedy)];
  } finally {
    cri.close();
  }
}
