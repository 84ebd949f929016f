/** Differences that are deliberate or chance. Deliberate ones that a user can observe are also in differences.md. */

import { BlockList } from 'node:net';
import { deepEqual } from '../../src/kube/schema/json/equal.ts';
import { looseAddress } from '../../src/lib/net/ip.ts';
import { familyNames, hosts, nameOf } from './addresses.ts';
import { isAnswer } from './connection.ts';
import type { State } from './generate.ts';
import type { Outcome, Probe } from './probes.ts';

export interface Difference {
  readonly seed: number;
  readonly round: number;
  readonly probe: Probe;
  readonly state: State;
  readonly before: State | undefined;
  readonly peer: Outcome;
  readonly skiff: Outcome;
  /** Skiff's outcome for `controlOf(probe)`. */
  readonly control: Outcome;
}

interface KnownDifference {
  readonly reason: string;
  matches(difference: Difference): boolean;
}

const familyOf = ({ host }: Probe) => familyNames[host.includes(':') ? 1 : 0];

/** The probe's Service, if a proxy has rules for it in the probe's family. */
function serviceOf({ probe, state }: Difference) {
  const { service } = state.cases[probe.index - 1] ?? {};
  const isForeign = service?.metadata?.labels?.['service.kubernetes.io/service-proxy-name'] !== undefined;
  return !isForeign && service?.spec?.ipFamilies?.includes(familyOf(probe)) ? service : undefined;
}

/** The Service port that the probe is sent to, if the Service still has that address and port. */
function portOf(difference: Difference) {
  const { host, port: number, protocol, via } = difference.probe;
  const { spec, status } = serviceOf(difference) ?? {};
  const balancers = (status?.loadBalancer?.ingress ?? []).flatMap(({ ip, ipMode }) =>
    ip && ipMode !== 'Proxy' ? ip : [],
  );
  const addresses = [...(spec?.clusterIPs ?? []), ...(spec?.externalIPs ?? []), ...balancers].map(looseAddress);
  return spec?.ports?.find(
    (port) =>
      port.protocol === protocol &&
      (via === 'nodePort' ? port.nodePort === number : port.port === number && addresses.includes(host)),
  );
}

/** The endpoints of that port, with their conditions. `server` is such as "a:7001". */
function endpointsOf(difference: Difference) {
  const { probe, state } = difference;
  const wanted = portOf(difference);
  return (state.cases[probe.index - 1]?.slices ?? []).flatMap(({ metadata, addressType, ports, endpoints }) => {
    if (!wanted || addressType !== familyOf(probe) || 'service.kubernetes.io/headless' in (metadata?.labels ?? {}))
      return [];
    const number = ports?.find(
      ({ name, protocol }) => name === (wanted.name ?? '') && protocol === wanted.protocol,
    )?.port;
    if (!number) return [];
    return (endpoints ?? []).map(({ addresses, conditions }) => {
      const { ready = true, serving = true, terminating = false } = conditions ?? {};
      const server = `${nameOf(addresses?.[0] ?? '')}:${number}`;
      return { server, ready, serving, isUsable: ready || (serving && terminating) };
    });
  });
}

const endpointOf = (difference: Difference, server: string, state = difference.state) =>
  endpointsOf({ ...difference, state }).find((one) => one.server === server);

/** What a running proxy may see of the probe's Service while objects.ts writes a change, one object at a time. */
function statesBetween({ probe, before, state }: Difference): State[] {
  const [old, now] = [before, state].map((one) => one?.cases[probe.index - 1]);
  if (!old || !now || state.restart) return [];
  const isRecreated = old.service?.spec?.clusterIP !== now.service?.spec?.clusterIP;
  const steps = now.slices.map((_, written) =>
    now.slices.flatMap((slice, i) =>
      i < written ? slice : old.slices.filter(({ metadata }) => metadata?.name === slice.metadata?.name),
    ),
  );
  const cases = steps.map((slices) => ({ ...now, slices }));
  if (isRecreated) cases.push({ index: now.index, slices: [] });
  return cases.map((one) => ({ ...state, cases: state.cases.with(probe.index - 1, one) }));
}

/** Whether a flow fared as new connections do. */
const startsAnew = ({ control }: Difference, fates: string): boolean =>
  fates.split(',').every((fate) => control.some((outcome) => (isAnswer(outcome) ? 'moves' : outcome) === fate));

/** kube-proxy deletes the flows of an endpoint that is not serving at every sync, so also before the change. */
function followsFromServing(difference: Difference, server: string, theirs: string, own: string): boolean {
  const now = endpointOf(difference, server);
  const peerKeeps = now?.serving || !endpointsOf(difference).some(({ serving }) => serving);
  if (!now?.isUsable) return peerKeeps && theirs === 'stays' && startsAnew(difference, own);
  return own === 'stays' && (!now.serving || endpointOf(difference, server, difference.before)?.serving === false);
}

const isEitherWay = (outcomes: readonly string[], a: string, b: string) => outcomes.includes(a) && outcomes.includes(b);

const followsFromGap = (difference: Difference, server: string, theirs: string, own: string): boolean =>
  isEitherWay([theirs, own], 'stays', 'moves') &&
  endpointOf(difference, server)?.isUsable === true &&
  statesBetween(difference).some((state) => !endpointOf(difference, server, state));

/** For clients that return: whether only those of some servers fared differently. */
function differsOnlyFor(
  { probe, peer, skiff }: Difference,
  accepts: (server: string, peer: string, skiff: string) => boolean,
): boolean {
  if (probe.kind !== 'return' || peer.length !== skiff.length) return false;
  return peer.every((theirs, i) => {
    const [[server = '', fate = ''], [ownServer, ownFate = '']] = [theirs.split(' '), skiff[i]?.split(' ') ?? []];
    return server === ownServer && (fate === ownFate || accepts(server, fate, ownFate));
  });
}

const isFlow = ({ protocol, keepsSocket }: Probe) => protocol === 'UDP' && keepsSocket === true;

/** A probe of a kind that is compared with the peer, and whose outcome says what a rule expects of this one. */
export function controlOf(probe: Probe): Probe | undefined {
  if (probe.kind === 'health') return { ...probe, host: hosts.node[probe.host.includes(':') ? 0 : 1] };
  if (probe.via === 'nodePort at localhost') return { ...probe, host: hosts.node[0] };
  if (probe.kind !== 'return' || !isFlow(probe)) return undefined;
  return { ...probe, kind: probe.from === 'outside' ? 'clients' : 'spread', endpoints: Number.MAX_SAFE_INTEGER };
}

/** As with the field, a family without ranges is open. */
function isOutsideAnnotatedRanges(difference: Difference): boolean {
  const { host, source, from } = difference.probe;
  const { annotations } = serviceOf(difference)?.metadata ?? {};
  const isIPv6 = host.includes(':');
  const family = isIPv6 ? 'ipv6' : 'ipv4';
  const allowed = new BlockList();
  for (const range of annotations?.['service.beta.kubernetes.io/load-balancer-source-ranges']?.split(',') ?? []) {
    const [network = '', prefix] = range.trim().split('/');
    if (network.includes(':') === isIPv6) allowed.addSubnet(network, Number(prefix), family);
  }
  return allowed.rules.length > 0 && !allowed.check(source ?? hosts[from][isIPv6 ? 1 : 0], family);
}

function affinityTimeout(difference: Difference): number | undefined {
  const { sessionAffinity, sessionAffinityConfig } = serviceOf(difference)?.spec ?? {};
  return sessionAffinity === 'ClientIP' ? (sessionAffinityConfig?.clientIP?.timeoutSeconds ?? 10_800) : undefined;
}

export const known: readonly KnownDifference[] = [
  {
    reason: 'A new timeout starts session affinity anew, because older kernels cannot change the timeout of a set',
    matches(difference) {
      const { probe, before } = difference;
      const [was, now] = [before && affinityTimeout({ ...difference, state: before }), affinityTimeout(difference)];
      const isChanged = was !== undefined && now !== undefined && was !== now;
      return (
        isChanged &&
        !probe.keepsSocket &&
        differsOnlyFor(difference, (_, theirs, own) => theirs === 'stays' && own === 'moves')
      );
    },
  },
  {
    reason:
      'An unused address of the Service range refuses connections, so that a client fails at once. kube-proxy drops them',
    matches(difference) {
      const { probe, peer, skiff } = difference;
      if (!probe.via.endsWith('clusterIP') || serviceOf(difference)) return false;
      if (probe.kind !== 'return') return peer.join() === 'dropped' && skiff.join() === 'refused';
      return differsOnlyFor(
        difference,
        (server, theirs, own) =>
          (theirs === 'stays' ? server : theirs) === 'dropped' && (own === 'stays' ? server : own) === 'refused',
      );
    },
  },
  {
    reason:
      'A UDP flow lasts while its endpoint is ready or draining. kube-proxy goes by `serving`, and keeps all flows of a port that is gone or has no endpoints',
    matches: (difference) =>
      isFlow(difference.probe) && differsOnlyFor(difference, (...fates) => followsFromServing(difference, ...fates)),
  },
  {
    reason: 'An endpoint is missing between two writes of one change. A proxy that syncs just then ends its UDP flows',
    matches: (difference) =>
      isFlow(difference.probe) &&
      differsOnlyFor(
        difference,
        (...fates) => followsFromServing(difference, ...fates) || followsFromGap(difference, ...fates),
      ),
  },
  {
    reason:
      'An endpoint is missing between two writes of one change. A proxy that syncs just then forgets its affinity',
    matches: (difference) =>
      !difference.probe.keepsSocket &&
      affinityTimeout(difference) !== undefined &&
      differsOnlyFor(difference, (...fates) => followsFromGap(difference, ...fates)),
  },
  {
    // Neither proxy masquerades it, so that the reply bypasses the node. `spread` compares that without affinity.
    reason:
      "With externalTrafficPolicy Local, another node's pod gets no answer from a pod beside it, and affinity picks one by chance",
    matches(difference) {
      const { probe, peer, skiff } = difference;
      const usable = endpointsOf(difference).filter(({ isUsable }) => isUsable);
      const choices = usable.some(({ ready }) => ready) ? usable.filter(({ ready }) => ready) : usable;
      const beside = choices.filter(({ server }) => /^[cd]:/.test(server));
      return (
        probe.kind === 'sticky' &&
        probe.from === 'remote' &&
        serviceOf(difference)?.spec?.externalTrafficPolicy === 'Local' &&
        beside.length > 0 &&
        beside.length < choices.length &&
        isEitherWay([peer.join(), skiff.join()], 'dropped', 'one endpoint')
      );
    },
  },
  {
    reason: 'The annotation with source ranges is enforced. kube-proxy leaves it to the cloud provider',
    matches: (difference) =>
      difference.probe.via === 'loadBalancer' &&
      isOutsideAnnotatedRanges(difference) &&
      (difference.skiff.join() === 'dropped' ||
        differsOnlyFor(difference, (server, _, own) => (own === 'stays' ? server : own) === 'dropped')),
  },
  {
    reason: 'Node ports answer on localhost, as they do in the iptables mode of kube-proxy',
    matches: ({ probe, peer, skiff, control }) =>
      probe.via === 'nodePort at localhost' && peer.join() === 'refused' && deepEqual(skiff, control),
  },
  {
    reason: 'The health check of a single-stack Service answers at both addresses of the node',
    matches(difference) {
      const { probe, peer, skiff, control } = difference;
      const other = serviceOf({ ...difference, probe: controlOf(probe) ?? probe });
      return (
        probe.kind === 'health' &&
        peer.join() === 'refused' &&
        deepEqual(skiff, control) &&
        !serviceOf(difference) &&
        other?.spec?.healthCheckNodePort === probe.port
      );
    },
  },
  {
    reason:
      'A pod sees which pod of its node connects to its host port, as NetworkPolicy needs. portmap masquerades them all',
    matches: ({ probe, peer, skiff }) =>
      probe.via === 'hostPort' &&
      probe.from === 'b' &&
      deepEqual(
        peer,
        skiff.map((answer) => answer.replace(/ from b$/, ' from gateway')),
      ),
  },
];

export const knownReason = (difference: Difference): string | undefined =>
  known.find(({ matches }) => matches(difference))?.reason;
