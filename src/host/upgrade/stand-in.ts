// While a node has no agent, the upgrading command serves its cluster DNS and renews its Lease.

import { resolve } from 'node:path';
import { nodeParts } from '../../addon-manager/parts.ts';
import { openContext } from '../../addon-manager/runner.ts';
import { addons } from '../../addons/catalog.ts';
import { leases } from '../../api/coordination/v1.gen.ts';
import type { Client } from '../../client/client.ts';
import { InformerFactory } from '../../client/informer.ts';
import { ComponentManager, type Running } from '../../component-base/component.ts';
import { addressOfPair, findSocketPair, offerSockets, type SocketPair } from '../../dataplane/socket-handover.ts';
import { loadKubeletConfig } from '../../kubelet/config/load.ts';
import { lastNetworkConfig } from '../../membership/join/network-config.ts';
import { formatMicroTime } from '../../schema/scalars/time.ts';
import { flagValue } from '../../supervisor/component-processes.ts';
import type { Installation } from '../../supervisor/installation.ts';
import type { Launch } from '../../supervisor/launch-record.ts';
import { realClock as clock } from '../../utils/async/clock.ts';
import { poll } from '../../utils/async/poll.ts';
import { untilAborted } from '../../utils/async/until-aborted.ts';
import { messageOf } from '../../utils/errors/message-of.ts';
import { silent as log } from '../../utils/log.ts';
import { Registry } from '../../utils/metrics.ts';
import type { Progress } from '../../utils/progress.ts';
import { connectToCluster } from './cluster-builds.ts';
import type { SkiffProcess } from './processes.ts';

const SYNC_TIMEOUT_MS = 30_000;
const LEASE_POLL_MS = 2000;

export interface StandIn extends Running {
  /** When it last renewed the Lease; 0 if it did not have to. */
  readonly renewedAt: number;
  /** Undefined if the agent ran no DNS server. */
  readonly dns: Running | undefined;
}

/** Call it while the old agent still runs. A failure costs DNS queries, and is only a warning. */
export async function startStandIn(cluster: Installation, agent: SkiffProcess, progress: Progress): Promise<StandIn> {
  const manager = new ComponentManager();
  const client = connectToCluster(cluster);
  manager.defer('client', () => client.close());
  let renewedAt = 0;
  const renew = () => renewIfOverdue(client, agent.nodeName, (time) => (renewedAt = time));
  // After a failure the next poll tries again.
  manager.add(
    'lease',
    poll(clock, LEASE_POLL_MS, () => void renew().catch(() => {})),
  );
  const sockets = agent.pid === undefined ? undefined : findSocketPair(agent.pid);
  const dns = sockets && manager.add('dns', new ComponentManager());
  try {
    if (sockets && dns) await serveDns(cluster, agent, sockets, dns);
  } catch (error) {
    progress.say(`Warning: DNS on node ${agent.nodeName} pauses until its agent is back: ${messageOf(error)}`);
  }
  return {
    dns,
    get renewedAt() {
      return renewedAt;
    },
    stop: () => manager.stop(),
  };
}

/** A slow or failed start must not get the node's pods removed from their Services. */
async function renewIfOverdue(client: Client, name: string, onRenew: (time: number) => void): Promise<void> {
  const lease = await client.resource(leases).get('kube-node-lease', name);
  const { renewTime = '', leaseDurationSeconds = 0 } = lease.spec;
  const now = clock.now();
  // The kubelet renews after a quarter.
  if (now - Date.parse(renewTime) < (leaseDurationSeconds * 1000) / 3) return;
  onRenew(now);
  await client.resource(leases).update({ ...lease, spec: { ...lease.spec, renewTime: formatMicroTime(now) } });
}

/** Runs the add-on as an agent does. It finds the offered sockets, and so does the next agent's. */
async function serveDns(cluster: Installation, agent: SkiffProcess, sockets: SocketPair, manager: ComponentManager) {
  const { paths, nodeName, launch } = agent;
  manager.add('sockets', offerSockets(paths.runDir, sockets));
  const network = lastNetworkConfig(paths);
  const unsupported = () => {
    throw new Error('not available outside the agent');
  };
  const [part] = nodeParts(
    addons.filter(({ name }) => name === 'dns'),
    {
      nodeName,
      clusterCidr: flagValue(launch.args, '--cluster-cidr') ?? network['cluster-cidr'],
      serviceClusterIpRange:
        flagValue(launch.args, '--service-cluster-ip-range') ?? network['service-cluster-ip-range'],
      clusterDomain: network['cluster-domain'],
      resolvConf: resolvConfOf(launch),
      metrics: new Registry(),
      runDir: paths.runDir,
      clusterId: paths.clusterId,
      logFile: unsupported,
      reservePorts: unsupported,
      async setDnsServer(server) {
        const listening = Promise.resolve(server?.listenOn(addressOfPair(sockets)));
        await untilAborted(listening, AbortSignal.timeout(SYNC_TIMEOUT_MS));
      },
    },
  );
  if (!part) throw new Error('this build has no DNS add-on');
  const client = connectToCluster(cluster);
  manager.defer('client', () => client.close());
  const informers = new InformerFactory(client, { clock, log });
  const host = { clientFor: (user: string) => connectToCluster(cluster, user), informers, clock, log };
  manager.add(part.name, await part.start(openContext(host, part, manager)));
}

function resolvConfOf({ args, cwd }: Launch): string | undefined {
  const path = (flag: string) => {
    const value = flagValue(args, flag);
    return value && resolve(cwd, value);
  };
  const files = { kubeletConfig: path('--kubelet-config'), kubeletConfigDir: path('--kubelet-config-dir') };
  return path('--resolv-conf') || loadKubeletConfig(files).config.resolvConf || undefined;
}
