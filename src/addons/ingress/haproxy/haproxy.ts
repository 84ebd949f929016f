import { runSteps } from '../../../lib/async/time-slices.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import type { Logger } from '../../../lib/log.ts';
import { createCertificate, generateKey, privateKeyPem } from '../../../lib/x509/x509.ts';
import type { EndpointLookup } from '../model/endpoints.ts';
import type { Problem } from '../model/model.ts';
import { listenerProblem, type Socket } from '../model/sockets.ts';
import { LiveState, type ServerLookup } from './live-state.ts';
import { renderRouteMetrics } from './metrics.ts';
import type { Plan } from './plan.ts';
import { PlanCache } from './plan-cache.ts';
import { hasIPv6, portProblem, portsOf } from './ports.ts';
import { HaproxyProcess, type ProcessOptions } from './process.ts';
import { ask, execute } from './runtime-api.ts';
import { type Network, SubrequestRouter } from './subrequest-router.ts';

export interface ProxyInput {
  /** TCP sockets. */
  readonly sockets: readonly Socket[];
  readonly endpoints: EndpointLookup;
  readonly network: Network;
  readonly accessLog: boolean;
  readonly directClients?: readonly string[];
}

export interface ProxyResult {
  /** The keys of the sockets that are served. */
  readonly sockets: readonly string[];
  readonly problems: readonly Problem[];
}

const NO_ENDPOINTS: readonly never[] = [];
const YEAR_MS = 365 * 86_400_000;

const without = (all: ReadonlySet<string>, some: ReadonlySet<string>) => [...all].filter((one) => !some.has(one));

function selfSignedPem(now: number): string {
  const { publicKey, privateKey } = generateKey();
  const subject = { commonName: 'Skiff ingress default certificate', organizations: [] };
  const validity = { notBefore: now - YEAR_MS, notAfter: now + 10 * YEAR_MS };
  const options = { subject, publicKey, signingKey: privateKey, ...validity };
  return privateKeyPem(privateKey) + createCertificate({ ...options, usages: ['digital signature'] });
}

/** Keeps HAProxy in step with a routing model: through the runtime API where possible, else by a graceful reload. */
export class Haproxy {
  /** How many processes this object has started. */
  starts = 0;
  readonly #process: HaproxyProcess;
  readonly #log: Logger;
  readonly #subrequests: SubrequestRouter;
  readonly #fallbackPem: string;
  readonly #ipv6 = hasIPv6();
  readonly #plans = new PlanCache();
  /** Fragments of the plan that HAProxy has refused. */
  readonly #rejected = new Set<string>();
  /** Absent if the process may differ from any known state. */
  #live: LiveState | undefined;
  #ports: ReadonlySet<number> = new Set();

  constructor(options: ProcessOptions) {
    this.#process = new HaproxyProcess(options);
    this.#log = options.log;
    this.#subrequests = new SubrequestRouter(options.clock);
    this.#fallbackPem = selfSignedPem(options.clock.now());
  }

  /** Calls must not overlap. If it rejects, the previous configuration keeps serving. */
  async apply(input: ProxyInput): Promise<ProxyResult> {
    const ipv6 = await this.#ipv6;
    const { sockets, problems } = await this.#claimPorts(input.sockets, ipv6);
    if (sockets.length === 0) {
      this.#process.retire();
      return { sockets: [], problems };
    }
    const { accessLog, directClients } = input;
    const options = {
      ipv6,
      accessLog,
      directClients,
      jail: this.#process.settings.jail,
      fallbackPem: this.#fallbackPem,
    };
    const planWithout = async (rejected: ReadonlySet<string>) =>
      this.#subrequests.route(await runSteps(this.#plans.plan(sockets, { ...options, rejected })), {
        ...input,
        sockets,
      });
    const endpoints: ServerLookup = ({ service, destination, profile }) => {
      if (profile.relay) return NO_ENDPOINTS;
      if (destination) return this.#subrequests.endpointsOf(destination);
      return service ? input.endpoints(service, 'TCP') : NO_ENDPOINTS;
    };
    let plan = await planWithout(this.#rejected);
    for (const fragment of this.#rejected) if (!plan.fragments.has(fragment)) this.#rejected.delete(fragment);
    if (!(await this.#update(plan, endpoints))) {
      await this.#reload(plan, endpoints).catch(async (error: unknown) => {
        if (!(await this.#rejectFaulty(plan, planWithout))) throw error;
        plan = await planWithout(this.#rejected);
        await this.#reload(plan, endpoints);
      });
    }
    this.#subrequests.served(plan);
    this.#ports = new Set(sockets.map(({ port }) => port));
    return { sockets: sockets.map(({ key }) => key), problems: [...problems, ...plan.problems] };
  }

  /** Asks the serving process. */
  async listeningPorts(): Promise<ReadonlySet<number>> {
    const socket = await this.#process.findRunning();
    return socket ? portsOf(socket) : new Set();
  }

  /** HAProxy keeps serving, without supervision. */
  detach(): void {
    this.#process.detach();
  }

  /** Counters by route and Service, in Prometheus' text format. */
  async metrics(): Promise<string> {
    const [socket, backends] = [this.#process.socket, this.#live?.backendsInUse()];
    return socket && backends ? renderRouteMetrics(await ask(socket, 'show stat -1 2 -1'), backends) : '';
  }

  async #claimPorts(wanted: readonly Socket[], ipv6: boolean): Promise<{ sockets: Socket[]; problems: Problem[] }> {
    if (!this.#process.socket) {
      const inherited = await this.#process.findRunning();
      this.#ports = inherited ? await portsOf(inherited) : new Set();
    }
    const sockets: Socket[] = [];
    const problems: Problem[] = [];
    for (const socket of wanted) {
      const problem = this.#ports.has(socket.port) ? undefined : await portProblem(socket, ipv6);
      if (problem) problems.push(...socket.listeners.map((one) => listenerProblem(one, 'PortUnavailable', problem)));
      else sockets.push(socket);
    }
    return { sockets, problems };
  }

  /** Returns false if a reload is needed. */
  async #update(plan: Plan, endpoints: ServerLookup): Promise<boolean> {
    const { socket } = this.#process;
    const commands = socket && this.#live?.update(plan, endpoints);
    try {
      if (commands) {
        for (const command of commands) await execute(socket, command);
        return true;
      }
    } catch (error) {
      this.#log.info({ error: messageOf(error) }, 'runtime API update failed, reloading HAProxy');
    }
    this.#live = undefined;
    return false;
  }

  async #reload(plan: Plan, endpoints: ServerLookup): Promise<void> {
    const { state, files } = LiveState.create(plan, endpoints, this.#process.settings);
    await this.#process.replace(files);
    this.#live = state;
    this.#log.info({ starts: ++this.starts }, 'HAProxy started with a new configuration');
  }

  /** Finds by bisection what HAProxy refuses, so that it cannot hold up other routes. Returns whether it found any. */
  async #rejectFaulty(plan: Plan, planWithout: (rejected: ReadonlySet<string>) => Promise<Plan>): Promise<boolean> {
    const accepts = async (fragments: readonly string[]) => {
      const partial = await planWithout(new Set(without(plan.fragments, new Set(fragments))));
      return this.#process.check(LiveState.create(partial, () => [], this.#process.settings).files);
    };
    // The accepted ones stay in, because a rule's settings are in the configuration only together with its match.
    let accepted: readonly string[] = [];
    const search = async (fragments: readonly string[]): Promise<string[]> => {
      const candidates = [...accepted, ...fragments];
      if (await accepts(candidates)) {
        accepted = candidates;
        return [];
      }
      if (fragments.length <= 1) return [...fragments];
      const half = fragments.length >> 1;
      return [...(await search(fragments.slice(0, half))), ...(await search(fragments.slice(half)))];
    };
    if (!(await accepts([]))) return false;
    const faulty = await search(without(plan.fragments, this.#rejected));
    for (const fragment of faulty) this.#rejected.add(fragment);
    return faulty.length > 0;
  }
}
