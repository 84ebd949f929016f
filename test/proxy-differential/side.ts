import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { buildSync } from 'esbuild';
import { eventuallyFinds } from '../support/eventually.ts';
import { NetworkNamespace } from '../support/hosts/network-namespace.ts';
import { clusterIP, FAMILIES, familyNames, hosts, type Place, targetPorts } from './addresses.ts';
import { isAnswer } from './connection.ts';
import type { ServiceCase, State } from './generate.ts';
import { wire } from './network.ts';
import { emptyState } from './objects.ts';
import type { Outcome, ProbeRequest } from './probes.ts';
import { Child } from './rpc.ts';

const script = (name: string) => join(import.meta.dirname, name);
/** Stale UDP flows are deleted after the rules have changed. */
const CONNTRACK_MS = 300;

/** One of the two networks, with Skiff or Kubernetes on its node. */
export class Side implements AsyncDisposable {
  readonly #spaces: NetworkNamespace[] = [];
  readonly #agents = new Map<string, Child<ProbeRequest, Outcome[]>>();
  #node: Child<State, boolean> | undefined;
  #writes = 0;

  /** Starts Skiff's side, or with the path of kube-proxy that of Kubernetes. */
  static async start(kubeProxy?: string): Promise<Side> {
    const side = new Side();
    await side.#start(kubeProxy).catch(async (error: unknown) => {
      await side[Symbol.asyncDispose]();
      throw error;
    });
    return side;
  }

  async #start(kubeProxy: string | undefined): Promise<void> {
    const create = async (place: Place) => {
      const space = await NetworkNamespace.empty(`skiff-${kubeProxy ? 'peer' : 'own'}-${process.pid}-${place}`);
      this.#spaces.push(space);
      return space;
    };
    const spaces = {
      node: await create('node'),
      a: await create('a'),
      b: await create('b'),
      remote: await create('remote'),
      outside: await create('outside'),
    };
    await wire(spaces);
    // Five processes would each spend more on stripping types than on their probes.
    const bundle = buildSync({
      entryPoints: [script('agent.ts')],
      bundle: true,
      platform: 'node',
      format: 'esm',
      write: false,
    });
    const agent = ['--input-type=module', '--eval', bundle.outputFiles[0]?.text ?? ''];
    for (const [place, space] of Object.entries(spaces))
      this.#agents.set(place, new Child(space.spawn(process.execPath, [...agent, place])));
    // The PID namespace ends the proxy and its helpers with the process.
    const isolated = ['--mount', '--pid', '--mount-proc', '--kill-child', process.execPath, script('node.ts')];
    this.#node = new Child(spaces.node.spawn('unshare', [...isolated, ...(kubeProxy ? [kubeProxy] : [])]));
    // kube-proxy can miss a zone that its node has at its start: it registers that handler after the informer's.
    await this.write(emptyState);
  }

  /** Resolves when a Service that was written last answers, so that the earlier changes have their rules too. */
  async write(state: State): Promise<void> {
    const index = 200 + (this.#writes++ % 50);
    await this.#node?.call({ ...state, cases: [...state.cases, marker(index)] });
    const common = {
      id: '',
      kind: 'spread',
      from: 'b',
      via: '',
      protocol: 'TCP',
      port: 80,
      index,
      endpoints: 1,
    } as const;
    const probes = clusterIP(index).map((host) => ({ ...common, host }));
    await eventuallyFinds("the proxy's rules", async () => {
      const outcomes = await this.probe({ probes, timeoutMs: 200, missChance: 1 });
      return outcomes.flat().every((outcome) => isAnswer(outcome) && outcome.startsWith('a:'));
    });
    await sleep(CONNTRACK_MS);
  }

  async probe(request: ProbeRequest): Promise<Outcome[]> {
    const outcomes: Outcome[] = [];
    const ask = async ([place, agent]: [string, Child<ProbeRequest, Outcome[]>]) => {
      const isOwn = (_: unknown, i: number) => request.probes[i]?.from === place;
      const probes = request.probes.filter(isOwn);
      if (probes.length === 0 && !request.closeEarlier) return;
      const replies = await agent.call({ ...request, probes, expected: request.expected?.filter(isOwn) });
      for (const [i, probe] of probes.entries()) outcomes[request.probes.indexOf(probe)] = replies[i] ?? [];
    };
    await Promise.all([...this.#agents].map(ask));
    return outcomes;
  }

  /** Removes all Services and connections. */
  async reset(): Promise<void> {
    await this.probe({ probes: [], timeoutMs: 0, missChance: 1, closeEarlier: true });
    await this.write(emptyState);
    await this.#spaces[0]?.runner('conntrack', ['--flush']);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.#node, ...this.#agents.values()].map((child) => child?.stop()));
    for (const space of this.#spaces) await space.remove();
  }
}

function marker(index: number): ServiceCase {
  const name = `marker-${index}`;
  const clusterIPs = clusterIP(index);
  const spec = {
    ipFamilyPolicy: 'RequireDualStack',
    clusterIP: clusterIPs[0],
    clusterIPs,
    ports: [{ port: 80 }],
  } as const;
  return {
    index,
    service: { metadata: { name }, spec },
    slices: FAMILIES.map((f) => ({
      metadata: { name: `${name}-${f}`, labels: { 'kubernetes.io/service-name': name } },
      addressType: familyNames[f],
      endpoints: [{ addresses: [hosts.a[f]] }],
      ports: [{ name: '', port: targetPorts[0] }],
    })),
  };
}
