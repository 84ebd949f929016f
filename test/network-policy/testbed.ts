import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { nodes, pods } from '../../src/kube/api/core/v1.gen.ts';
import { InformerFactory } from '../../src/kube/client/informer.ts';
import type { EventRecorder } from '../../src/kube/client/recorder.ts';
import { realClock as clock } from '../../src/lib/async/clock.ts';
import { silent as log } from '../../src/lib/log.ts';
import type { Run } from '../../src/lib/process/run.ts';
import { kernelNames } from '../../src/node/dataplane/names.ts';
import { Enforcer, type EnforcerOptions } from '../../src/node/network-policy/enforcer.ts';
import { TestNetwork } from '../support/hosts/test-network.ts';
import { type MemoryServer, memoryServer } from '../support/memory-server.ts';
import type { Probe } from './probe-agent.ts';
import { NAMESPACES, PODS, PORTS } from './random-policies.ts';

export type TestPod = (typeof PODS)[number];
export const idOf = ({ namespace, name }: TestPod): string => `${namespace}${name}`;

const NODES = [0, 1, 2];
/** Denied packets are dropped, so their absence is all there is to see. */
const SETTLE_MS = 150;
const ANSWER_TIMEOUT_MS = 10_000;
const NO_DAD = 'echo 0 >/proc/sys/net/ipv6/conf/default/accept_dad';

/** Three routed dual-stack nodes with a real enforcer each, and nine pods that are network namespaces. */
export class Testbed {
  readonly events: string[] = [];
  readonly failures: (string | undefined)[] = [];
  readonly #network = new TestNetwork();
  readonly #runs = new Map<string, Run>();
  readonly #agents = new Map<string, ChildProcessByStdio<Writable, Readable, null>>();
  readonly #enforcers = new Map<number, Enforcer>();
  readonly #informers: InformerFactory;
  readonly #server: MemoryServer;
  #seen = new Set<string>();
  #batch = 0;
  #lastLineAt = 0;

  private constructor(server: MemoryServer) {
    this.#server = server;
    this.#informers = new InformerFactory(server.client, { clock, log });
    this.#informers.start();
  }

  static async start(): Promise<Testbed> {
    const bed = new Testbed(await memoryServer({ clock, namespaces: [...NAMESPACES, 'kube-system'] }));
    try {
      await bed.#wireNodes();
      await Promise.all(PODS.map((pod) => bed.#startPod(pod)));
      for (const node of NODES) bed.startEnforcer(node);
      return bed;
    } catch (error) {
      await bed.close();
      throw error;
    }
  }

  get client() {
    return this.#server.client;
  }

  /** Runs a shell script in the namespace of a node ("n0") or pod ("xa"). */
  sh(where: string, script: string): Promise<string> {
    return this.#run(where)('sh', ['-ec', script]);
  }

  startEnforcer(
    node: number,
    wrap: (run: Run) => Run = (run) => run,
    options: Partial<EnforcerOptions> = {},
  ): Enforcer {
    const recorder: EventRecorder = {
      event: (object, _, reason, message) =>
        this.events.push(`${'metadata' in object && object.metadata.name} ${reason} ${message}`),
      as: () => recorder,
    };
    const enforcer = new Enforcer({
      client: this.client,
      nodes: this.#informers.informer(nodes),
      nodeName: `n${node}`,
      names: kernelNames(),
      recorder,
      report: (failure) => {
        this.failures[node] = failure;
      },
      deleteFlows: async () => {},
      run: wrap(this.#run(`n${node}`)),
      enter: ['nsenter', `--net=${this.#network.path(`n${node}`)}`],
      clock,
      log,
      ...options,
    });
    this.#enforcers.set(node, enforcer);
    return enforcer;
  }

  enforcer(node: number): Enforcer {
    const enforcer = this.#enforcers.get(node);
    if (!enforcer) throw new Error(`node ${node} has no enforcer`);
    return enforcer;
  }

  listenOnNode(node: number, ports: readonly number[]): Promise<void> {
    return this.#startAgent(`n${node}`, ports);
  }

  /** Sends the probes at once. Returns "answered ID" and "received ID" lines, having waited for the `expected` ones. */
  async probe(
    probes: readonly (Probe & { readonly from: string })[],
    expected: readonly string[],
    patienceMs = ANSWER_TIMEOUT_MS,
  ): Promise<Set<string>> {
    const seen = new Set<string>();
    this.#seen = seen;
    const batch = ++this.#batch;
    for (const [id, agent] of this.#agents) {
      const own = probes.filter(({ from }) => from === id).map((probe) => ({ ...probe, id: `${probe.id}#${batch}` }));
      agent.stdin.write(`${JSON.stringify(own)}\n`);
    }
    this.#lastLineAt = clock.now();
    while (expected.some((line) => !seen.has(line)) && clock.now() < this.#lastLineAt + patienceMs) await sleep(10);
    await sleep(SETTLE_MS);
    return seen;
  }

  async close(): Promise<void> {
    await Promise.all([...this.#enforcers.values()].map((enforcer) => enforcer.stop()));
    this.#informers.stop();
    const closed = [...this.#agents.values()].map((agent) => once(agent, 'close'));
    for (const agent of this.#agents.values()) agent.stdin.end();
    await Promise.all(closed);
    await this.#network.close();
    await this.#server.close();
  }

  #run(where: string): Run {
    const run = this.#runs.get(where);
    if (!run) throw new Error(`no namespace ${where}`);
    return run;
  }

  async #namespace(name: string): Promise<void> {
    this.#runs.set(name, await this.#network.namespace(name));
    await this.sh(name, NO_DAD);
  }

  async #wireNodes(): Promise<void> {
    await this.#namespace('lan');
    await this.sh('lan', 'ip link add switch up type bridge mcast_snooping 0');
    for (const node of NODES) {
      const name = `n${node}`;
      await this.#namespace(name);
      await this.#network.cable('lan', name, name, 'eth0');
      await this.sh('lan', `ip link set ${name} master switch`);
      const routes = NODES.filter((other) => other !== node).map(
        (other) =>
          `ip route add 10.244.${other}.0/24 via 192.168.77.1${other}; ip route add fd00:${other + 1}::/64 via fd77::1${other}`,
      );
      await this.sh(
        name,
        `echo 1 >/proc/sys/net/ipv4/ip_forward; echo 1 >/proc/sys/net/ipv6/conf/all/forwarding
        for setting in /proc/sys/net/ipv4/conf/*/rp_filter; do echo 0 >$setting; done
        ip address add 192.168.77.1${node}/24 dev eth0; ip address add fd77::1${node}/64 dev eth0; ${routes.join(';')}`,
      );
      const podCIDRs = [`10.244.${node}.0/24`, `fd00:${node + 1}::/64`];
      await this.client.resource(nodes).create('', { metadata: { name }, spec: { podCIDR: podCIDRs[0], podCIDRs } });
    }
  }

  async #startAgent(id: string, ports: readonly number[]): Promise<void> {
    const program = join(import.meta.dirname, 'probe-agent.ts');
    const agent = spawn(
      'nsenter',
      [`--net=${this.#network.path(id)}`, process.execPath, program, ...ports.map(String)],
      {
        stdio: ['pipe', 'pipe', 'inherit'],
      },
    );
    this.#agents.set(id, agent);
    const lines = createInterface({ input: agent.stdout }).on('line', (line) => {
      this.#lastLineAt = clock.now();
      const [text = '', batch] = line.split('#');
      if (Number(batch) === this.#batch) this.#seen.add(text);
    });
    await once(lines, 'line');
  }

  async #startPod(pod: TestPod): Promise<void> {
    const { namespace, name, node, ports, ips } = pod;
    const id = idOf(pod);
    await this.#namespace(id);
    await this.#network.cable(`n${node}`, id, id, 'eth0');
    const gateways = [`10.244.${node}.1`, `fd00:${node + 1}::1`];
    for (const [i, ip] of ips.entries()) {
      const gateway = gateways[i];
      await this.sh(`n${node}`, `ip address add ${gateway} dev ${id} noprefixroute; ip route add ${ip} dev ${id}`);
      await this.sh(
        id,
        `ip address add ${ip} dev eth0; ip route add ${gateway} dev eth0; ip route add default via ${gateway}`,
      );
    }
    await this.#startAgent(id, PORTS);
    const spec = { nodeName: `n${node}`, containers: [{ name: 'main', image: 'none', ports }] };
    const created = await this.client.resource(pods).create(namespace, { metadata: { name }, spec });
    const status = { ...created.status, podIP: ips[0], podIPs: ips.map((ip) => ({ ip })) };
    await this.client.resource(pods).updateStatus({ ...created, status });
  }
}
