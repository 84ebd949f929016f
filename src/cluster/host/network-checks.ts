import { clusterDomain } from '../../component-base/cluster-domain.ts';
import { kernelNames } from '../../dataplane/names.ts';
import { createNft } from '../../dataplane/nft.ts';
import { run } from '../../dataplane/run.ts';
import { diagnose, type NetworkFacts } from '../../network/diagnosis.ts';
import { readFirewall } from '../../network/firewall/host-firewall.ts';
import { type HostState, prefixLength, readHostState } from '../../network/host-state.ts';
import { probeFromPod } from '../../network/probe-pods.ts';
import { findConflict, usedRanges } from '../../network/range-conflicts.ts';
import { type NetworkPaths, type NetworkRecord, readNetworkRecord } from '../../network/record.ts';
import { IP_FORWARD, Sysctls } from '../../network/sysctl.ts';
import type { CheckResult } from '../../utils/check-result.ts';
import { addressInRange } from '../../utils/ip.ts';
import { messageOf } from '../../utils/message-of.ts';

/** Checks the data path of this host's node with real packets. Needs root and no API client; never rejects. */
export async function checkNetwork(paths: NetworkPaths): Promise<CheckResult[]> {
  const failed = (message: string, remedy: string) => [{ name: 'pod network', healthy: false, message, remedy }];
  try {
    const record = await readNetworkRecord(paths.cniStateDir);
    if (!record?.podCIDR) {
      return failed(
        'the agent has not set up the pod network, or is of an older release',
        'See "skiff logs agent". After an upgrade, run "skiff down" and "skiff up".',
      );
    }
    const host = await readHostState(run);
    return [checkRanges(paths, record, host), ...(await checkTraffic(paths, record, record.podCIDR, host))];
  } catch (error) {
    return failed(
      `cannot probe the pod network: ${messageOf(error)}`,
      'Run "skiff status" as root, with iproute2, nftables and util-linux installed.',
    );
  }
}

function checkRanges(paths: NetworkPaths, { clusterCIDR, serviceCIDR }: NetworkRecord, host: HostState): CheckResult {
  const name = 'address ranges';
  const used = usedRanges(host, kernelNames(paths.clusterId).device);
  for (const cidr of [clusterCIDR, serviceCIDR]) {
    // A wider route, such as a VPN's 10.0.0.0/8, loses to the cluster's and does not affect pods.
    const conflict = findConflict(
      cidr,
      used.filter((range) => prefixLength(range.cidr) >= prefixLength(cidr)),
    );
    if (!conflict) continue;
    return {
      name,
      healthy: false,
      message: `${cidr} overlaps ${conflict.usedBy}: an address in both reaches only one of them`,
      remedy:
        'Disconnect from that network, or recreate the cluster while connected so that it gets free ranges ("skiff reset" deletes its data).',
    };
  }
  const wider = findConflict(clusterCIDR, used) ?? findConflict(serviceCIDR, used);
  const note = wider ? `; they hide part of ${wider.usedBy}` : '';
  return { name, healthy: true, message: `pods ${clusterCIDR}, Services ${serviceCIDR}${note}` };
}

async function checkTraffic(
  paths: NetworkPaths,
  { clusterCIDR, serviceCIDR }: NetworkRecord,
  podCIDR: string,
  host: HostState,
): Promise<CheckResult[]> {
  const api = addressInRange(serviceCIDR, 1);
  const dns = {
    server: addressInRange(serviceCIDR, 10),
    name: `kubernetes.default.svc.${clusterDomain}`,
    expected: api,
  };
  const errors = await probeFromPod(podCIDR, { service: { host: api, port: 443 }, dns });
  let facts: Promise<NetworkFacts> | undefined;
  const result = async (name: string, probe: keyof typeof errors, action: string): Promise<CheckResult> => {
    if (errors[probe] === '') return { name, healthy: true, message: `pods ${action}` };
    facts ??= gatherFacts(paths, clusterCIDR, host);
    const { cause, remedy } = diagnose(probe === 'pod' ? 'forward' : 'service', await facts);
    const message = `pods cannot ${action} (${errors[probe]})${cause ? `: ${cause}` : ''}`;
    return { name, healthy: false, message, remedy };
  };
  return Promise.all([
    result('forwarding', 'pod', 'reach each other'),
    result('services', 'service', `reach the kubernetes Service at ${api}:443`),
    result('dns', 'dns', `resolve cluster names at ${dns.server}`),
  ]);
}

async function gatherFacts(paths: NetworkPaths, clusterCIDR: string, host: HostState): Promise<NetworkFacts> {
  const names = kernelNames(paths.clusterId);
  return {
    names,
    clusterCIDR,
    host,
    firewall: await readFirewall(run),
    forwarding: (await new Sysctls(paths.cniStateDir).get(IP_FORWARD)) !== '0',
    hasServiceRules: await createNft().hasRules(`ip ${names.table}`, 'services'),
  };
}
