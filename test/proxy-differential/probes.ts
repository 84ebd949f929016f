/** What is asked in each round, and from where. */

import { Chance } from '../fuzz/chance.ts';
import { clientIP, clusterIP, externalIP, FAMILIES, type Family, familyNames, hosts, type Place } from './addresses.ts';
import type { Target } from './connection.ts';
import { generateStates, type ServiceCase, type State } from './generate.ts';

export interface Probe extends Target {
  readonly id: string;
  /**
   * `spread`: many connections from one address. `clients`: from many addresses. `sticky`: a few, under session affinity.
   * `arrive`: clients that `return` in the next round. `health`: an HTTP request.
   */
  readonly kind: 'spread' | 'clients' | 'sticky' | 'arrive' | 'return' | 'health';
  readonly from: Place;
  readonly source?: string;
  /** The index of its Service; 0 for a host port. */
  readonly index: number;
  /** What the address is, such as "nodePort". */
  readonly via: string;
  /** No more servers than this can answer. */
  readonly endpoints: number;
  /** Clients that return use the same connection or UDP flow. */
  readonly keepsSocket?: boolean;
}

/** The different results of a probe, sorted. */
export type Outcome = readonly string[];

export interface ProbeRequest {
  readonly probes: readonly Probe[];
  /** Lets a probe end early. */
  readonly expected?: readonly (Outcome | undefined)[];
  readonly timeoutMs: number;
  /** The accepted chance that a probe misses an endpoint. */
  readonly missChance: number;
  readonly closeEarlier?: boolean;
}

export interface Round {
  readonly state: State;
  readonly probes: readonly Probe[];
}

interface Frontend extends Target {
  readonly via: string;
  readonly family: Family;
}

export function generateRounds(seed: number, services: number): Round[] {
  const chance = new Chance(~seed);
  const states = generateStates(seed, services);
  const rounds: Round[] = [];
  for (const [n, state] of states.entries()) {
    const earlier = rounds.at(-1);
    const returning = (earlier?.probes ?? [])
      .filter(({ kind }) => kind === 'arrive')
      .map((probe): Probe => ({ ...probe, kind: 'return' }));
    const probes = [
      ...returning,
      ...state.cases.flatMap((now, i) => serviceProbes(now, earlier?.state.cases[i], chance)),
      ...(n + 1 < states.length ? state.cases.flatMap((now) => arrivals(now, chance)) : []),
      ...hostPortProbes(state, earlier?.state, chance),
    ];
    rounds.push({ state, probes });
  }
  return rounds;
}

function probeOf(kind: Probe['kind'], from: Place, index: number, frontend: Frontend, endpoints: number): Probe {
  const { family, via, protocol, host, port } = frontend;
  const source = from === 'outside' ? clientIP(99)[family] : from === 'remote' ? hosts.e[family] : undefined;
  const id = `${from} to ${via} ${host} ${port}/${protocol}`;
  return { id, kind, from, source, index, via, protocol, host, port, endpoints };
}

/** The other node would translate any other address itself. */
function sourcesOf({ host }: Frontend): Place[] {
  if (host === '127.0.0.1') return ['node'];
  return [
    'a',
    'node',
    'outside',
    ...([...hosts.node, ...hosts.secondary].some((own) => own === host) ? (['remote'] as const) : []),
  ];
}

function frontendsOf({ index, service }: ServiceCase): Frontend[] {
  const { ports = [], externalIPs, ipFamilies = [], type } = service?.spec ?? {};
  return FAMILIES.filter((f) => ipFamilies.includes(familyNames[f]) || (f === 0 && ipFamilies.length === 0)).flatMap(
    (family) =>
      ports.flatMap(({ protocol = 'TCP', port = 0, nodePort }) => {
        if (protocol === 'SCTP') return [];
        const at = (via: string, host: string, number = port) => ({ via, family, protocol, host, port: number });
        const external = (n: number) => (port >= 20_000 && port < 22_000 ? hosts.node : externalIP(n))[family];
        return [
          at('clusterIP', clusterIP(index)[family]),
          ...(nodePort ? [at('nodePort', hosts.node[family], nodePort)] : []),
          ...(externalIPs ? [at('externalIP', external(100 + index))] : []),
          ...(type === 'LoadBalancer' ? [at('loadBalancer', external(index))] : []),
        ];
      }),
  );
}

/** Addresses near a Service's own, which it may not have. */
function neighbours(frontend: Frontend): Frontend[] {
  const { via, family } = frontend;
  if (via !== 'nodePort') return [{ ...frontend, via: `unlisted port of ${via}`, port: 2 }];
  const secondary = { ...frontend, via: 'nodePort at a second address', host: hosts.secondary[family] };
  return family === 0 ? [secondary, { ...frontend, via: 'nodePort at localhost', host: '127.0.0.1' }] : [secondary];
}

const hasAffinity = ({ service }: ServiceCase) => service?.spec?.sessionAffinity === 'ClientIP';
const endpointCount = ({ slices }: ServiceCase, family: Family) =>
  slices.filter(({ addressType }) => addressType === familyNames[family]).flatMap(({ endpoints }) => endpoints ?? [])
    .length;

function serviceProbes(now: ServiceCase, before: ServiceCase | undefined, chance: Chance): Probe[] {
  const current = frontendsOf(now);
  // What the Service had in the last round must be gone.
  const all = [
    ...(before ? frontendsOf(before) : []),
    ...current.flatMap(neighbours).filter(() => chance.oneIn(8)),
    ...current,
  ];
  const frontends = new Map(all.map((one) => [`${one.host} ${one.port} ${one.protocol}`, one]));
  const probes = [...frontends.values()].flatMap((frontend) =>
    sourcesOf(frontend)
      .filter(() => chance.oneIn(2))
      .map((from) => {
        const kind = !hasAffinity(now) ? 'spread' : from === 'outside' ? 'clients' : 'sticky';
        return probeOf(kind, from, now.index, frontend, endpointCount(now, frontend.family));
      }),
  );
  const port = now.service?.spec?.healthCheckNodePort ?? before?.service?.spec?.healthCheckNodePort;
  const checks = FAMILIES.map((family) =>
    probeOf(
      'health',
      'outside',
      now.index,
      { via: 'healthCheckNodePort', family, protocol: 'TCP', host: hosts.node[family], port: port ?? 0 },
      1,
    ),
  );
  return port ? [...probes, ...checks] : probes;
}

/** UDP flows, TCP connections and clients with session affinity, which the next change will meet. */
function arrivals(now: ServiceCase, chance: Chance): Probe[] {
  const frontends = frontendsOf(now);
  if (frontends.length === 0) return [];
  const frontend = chance.pick(frontends);
  if (frontend.protocol === 'TCP' && !hasAffinity(now) && !chance.oneIn(8)) return [];
  const from = hasAffinity(now) ? 'outside' : chance.pick(sourcesOf(frontend));
  const keepsSocket = !hasAffinity(now) || chance.oneIn(4);
  return [{ ...probeOf('arrive', from, now.index, frontend, 0), keepsSocket }];
}

function hostPortProbes(now: State, before: State | undefined, chance: Chance): Probe[] {
  const addresses = [...FAMILIES.flatMap((family) => [hosts.node[family], hosts.secondary[family]]), '127.0.0.1'];
  const ports = new Map(
    [...(before?.hostPorts ?? []), ...now.hostPorts].map((port) => [`${port.hostPort} ${port.protocol}`, port]),
  );
  return [...ports.values()].flatMap(({ protocol, hostPort = 0 }) =>
    addresses.flatMap((host) => {
      const family = host.includes(':') ? 1 : 0;
      const frontend: Frontend = {
        via: 'hostPort',
        family,
        protocol: protocol === 'UDP' ? 'UDP' : 'TCP',
        host,
        port: hostPort,
      };
      const sources = host === '127.0.0.1' ? sourcesOf(frontend) : [...sourcesOf(frontend), 'b' as const];
      return sources.filter(() => chance.oneIn(3)).map((from) => probeOf('spread', from, 0, frontend, 1));
    }),
  );
}
