import { isIP } from 'node:net';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import { joinHostPort } from '../../../lib/net/ip.ts';
import type { Endpoint } from '../model/endpoints.ts';
import type { CertificatePlan } from './certificates.ts';
import { type BackendGroup, type ProcessSettings, renderFiles } from './config.ts';
import { commandWord } from './escape.ts';
import { takeServerId } from './hashing.ts';
import type { Plan } from './plan.ts';
import { PLAIN_PROFILE, type Profile } from './profile.ts';
import { type Command, payloadCommands } from './runtime-api.ts';
import type { BackendPlan } from './targets.ts';

interface LiveBackend {
  readonly name: string;
  readonly plan: BackendPlan;
  endpoints: readonly Endpoint[];
  /** Whether each server is enabled, by address and port. */
  readonly servers: Map<string, boolean>;
  /** The servers' IDs, if it balances by hash. */
  readonly ids?: Set<number>;
}

const NO_ENDPOINTS: readonly Endpoint[] = [];
/** Beyond this many commands a reload is faster. */
const MAX_COMMANDS = 1000;
const MIN_GARBAGE = 1000;

/** Should return the same array while the endpoints are unchanged. */
export type ServerLookup = (backend: BackendPlan) => readonly Endpoint[];

/** Adds the backend to `fallbacks` if its fallback serves in its place. */
function serversOf(name: string, plan: BackendPlan, lookup: ServerLookup, fallbacks: Map<string, string>) {
  const own = lookup(plan);
  if (own.length > 0 || !plan.fallback) return own;
  fallbacks.set(name, 'active');
  return lookup({ ...plan, service: plan.fallback });
}

const addressesOf = (endpoints: readonly Endpoint[]): string[] =>
  endpoints.flatMap(({ address, port }) => {
    const family = /^[\da-f.:]+$/i.test(address) && isIP(address);
    return family ? [joinHostPort(address, port)] : [];
  });

const serverName = (address: string): string => address.replace(/[[\]]/g, '');
const serverLine = (address: string, { serverOptions }: Profile, ids: LiveBackend['ids']) =>
  `${serverName(address)} ${address} ${serverOptions}${ids ? ` id ${takeServerId(address, ids)}` : ''}`;
const newIds = ({ isHashed }: Profile) => (isHashed ? new Set<number>() : undefined);

/** The number of spare backends for a profile. Each costs 10 kB. */
function spareCount(profile: Profile, used: number): number {
  if (profile === PLAIN_PROFILE) return 64 + Math.ceil(used / 32);
  return used < 2 ? 0 : 4 + Math.ceil(used / 8);
}

/**
 * What one HAProxy process holds, and the commands that take it to another plan. Targets, backends and servers are never
 * deleted from a process, because a request may be between two lookups; a reload drops them once they pile up.
 */
export class LiveState {
  #plan: Plan;
  readonly #backends = new Map<string, LiveBackend>();
  readonly #spares = new Map<string, string[]>();
  /** Backend names by key of the targets map. */
  readonly #targets = new Map<string, string>();
  /** The entries of the fallbacks map. */
  #fallbacks = new Map<string, string>();
  #disabledServers = 0;

  private constructor(plan: Plan) {
    this.#plan = plan;
  }

  /** Returns the state of a new process, and the files to start it with. */
  static create(
    plan: Plan,
    lookup: ServerLookup,
    settings: ProcessSettings,
  ): { state: LiveState; files: Map<string, string> } {
    const state = new LiveState(plan);
    const groups = new Map<string, BackendGroup & { backends: Map<string, string[]> }>();
    const groupOf = (profile: Profile) => getOrCreate(groups, profile.id, () => ({ profile, backends: new Map() }));
    groupOf(PLAIN_PROFILE);
    let count = 0;
    for (const [key, backend] of plan.targets) {
      const { name } = getOrCreate(state.#backends, backend.key, () => {
        const name = `b${count++}`;
        const endpoints = serversOf(name, backend, lookup, state.#fallbacks);
        const addresses = addressesOf(endpoints);
        const ids = newIds(backend.profile);
        groupOf(backend.profile).backends.set(
          name,
          addresses.map((address) => serverLine(address, backend.profile, ids)),
        );
        return { name, plan: backend, endpoints, ids, servers: new Map(addresses.map((address) => [address, true])) };
      });
      state.#targets.set(key, name);
    }
    for (const { profile, backends } of groups.values()) {
      const spares = Array.from({ length: spareCount(profile, backends.size) }, () => `b${count++}`);
      for (const name of spares) backends.set(name, []);
      state.#spares.set(profile.id, spares);
    }
    return { state, files: renderFiles(plan, [...groups.values()], state.#targets, state.#fallbacks, settings) };
  }

  /** The backends that the current plan uses, by name. */
  backendsInUse(): Map<string, BackendPlan> {
    return new Map(Array.from(this.#plan.targets.values(), (plan) => [this.#backends.get(plan.key)?.name ?? '', plan]));
  }

  /**
   * Moves to the plan and returns the commands that do the same to the process, ordered so that no request meets a missing
   * entry. Returns undefined if a reload is needed; the state is then of no further use for updates.
   */
  update(plan: Plan, lookup: ServerLookup): Command[] | undefined {
    const before = this.#plan;
    const garbage = this.#disabledServers + this.#targets.size - before.targets.size;
    if (plan.frontends !== before.frontends || garbage > Math.max(MIN_GARBAGE, plan.targets.size)) return undefined;
    const commands: Command[] = [];
    const newTargets: string[] = [];
    const inFallback = new Map<string, string>();
    for (const [key, backend] of plan.targets) {
      const live = this.#backends.get(backend.key) ?? this.#takeSpare(backend);
      if (!live) return undefined;
      this.#syncServers(live, serversOf(live.name, backend, lookup, inFallback), commands);
      if (this.#targets.has(key)) continue;
      this.#targets.set(key, live.name);
      newTargets.push(`${key} ${live.name}`);
    }
    const paths = diffMap('paths.map', before.paths, plan.paths);
    const hosts = diffMap('hosts.map', before.hosts, plan.hosts);
    const certificates = diffCertificates(before.certificates, plan.certificates);
    const fallbacks = diffMap('fallbacks.map', this.#fallbacks, inFallback);
    const all = [
      ...fallbacks.set,
      ...commands,
      ...fallbacks.remove,
      ...certificates.set,
      ...payloadCommands('add map targets.map', newTargets),
      ...paths.set,
      ...hosts.set,
      ...(plan.wildcards === before.wildcards ? [] : [{ replaceMap: 'wildcards.map', text: plan.wildcards }]),
      ...hosts.remove,
      ...paths.remove,
      ...certificates.remove,
    ];
    if (all.length > MAX_COMMANDS) return undefined;
    this.#plan = plan;
    this.#fallbacks = inFallback;
    return all;
  }

  #takeSpare(plan: BackendPlan): LiveBackend | undefined {
    const name = this.#spares.get(plan.profile.id)?.pop();
    if (name === undefined) return undefined;
    const live = { name, plan, endpoints: NO_ENDPOINTS, servers: new Map(), ids: newIds(plan.profile) };
    this.#backends.set(plan.key, live);
    return live;
  }

  #syncServers(live: LiveBackend, endpoints: readonly Endpoint[], commands: Command[]): void {
    if (live.endpoints === endpoints) return;
    live.endpoints = endpoints;
    const { name, servers, plan } = live;
    const wanted = new Set(addressesOf(endpoints));
    for (const address of wanted) {
      if (servers.get(address)) continue;
      if (servers.has(address)) this.#disabledServers--;
      else {
        commands.push({
          // HAProxy 2.4 and 2.5 need the first command.
          line: `experimental-mode on; add server ${name}/${serverLine(address, plan.profile, live.ids)}`,
          expect: /New server registered/,
        });
        // Only this computes the cookie of a server that was added at run time.
        if (plan.profile.hasCookie) commands.push({ line: `enable dynamic-cookie backend ${name}` });
      }
      commands.push({ line: `enable server ${name}/${serverName(address)}` });
      servers.set(address, true);
    }
    for (const [address, enabled] of servers) {
      if (!enabled || wanted.has(address)) continue;
      // Requests and WebSockets in progress continue.
      commands.push({ line: `disable server ${name}/${serverName(address)}` });
      servers.set(address, false);
      this.#disabledServers++;
    }
  }
}

interface Diff {
  readonly set: Command[];
  readonly remove: Command[];
}

function diffMap(file: string, before: ReadonlyMap<string, string>, after: ReadonlyMap<string, string>): Diff {
  if (before === after) return { set: [], remove: [] };
  const added: string[] = [];
  const changed: Command[] = [];
  const remove: Command[] = [];
  for (const [key, value] of after) {
    const old = before.get(key);
    if (old === undefined) added.push(`${key} ${value}`);
    else if (old !== value) changed.push({ line: `set map ${file} ${commandWord(key)} ${value}` });
  }
  if (before.size + added.length > after.size)
    for (const key of before.keys()) if (!after.has(key)) remove.push({ line: `del map ${file} ${commandWord(key)}` });
  return { set: [...payloadCommands(`add map ${file}`, added), ...changed], remove };
}

function diffCertificates(
  before: ReadonlyMap<string, CertificatePlan>,
  after: ReadonlyMap<string, CertificatePlan>,
): Diff {
  const diff: Diff = { set: [], remove: [] };
  for (const { list, file, names, pem } of after.values()) {
    const old = before.get(file);
    if (old?.pem === pem) continue;
    if (!old) diff.set.push({ line: `new ssl cert ${file}`, expect: /New empty certificate/ });
    diff.set.push(
      { line: `set ssl cert ${file}`, payload: pem.trimEnd(), expect: /Transaction (created|updated)/ },
      { line: `commit ssl cert ${file}`, expect: /Success!/ },
    );
    if (!old) diff.set.push({ line: `add ssl crt-list ${list}`, payload: `${file} ${names}`, expect: /Success!/ });
  }
  for (const { list, file } of before.values()) {
    if (after.has(file)) continue;
    diff.remove.push(
      { line: `del ssl crt-list ${list} ${file}`, expect: /deleted/ },
      { line: `del ssl cert ${file}`, expect: /deleted/ },
    );
  }
  return diff;
}
