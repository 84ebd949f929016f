// Seeded sequences of operations on a cluster, each killed at one of its steps. SKIFF_TEST_SEEDS chooses the seeds.
import { describe, expect, test } from 'vitest';
import { seededRandom } from '../../src/lib/seeded-random.ts';
import { eventually } from '../support/eventually.ts';
import { Lan, type Machine } from '../support/hosts/machines.ts';
import { whyNoContainers, whyNoKubectl, whyNoProgram } from '../support/hosts/requirements.ts';
import { busyboxImage } from '../support/hosts/workloads/busybox-image.ts';

const seeds = (process.env.SKIFF_TEST_SEEDS ?? '1').split(',').map(Number);
const patience = { withinMs: 180_000 };

/** A claim and a pod that keeps it in use, on `node`. */
const volumeOn = (node: string) =>
  JSON.stringify({
    apiVersion: 'v1',
    kind: 'List',
    items: [
      {
        apiVersion: 'v1',
        kind: 'PersistentVolumeClaim',
        metadata: { name: node },
        spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Mi' } } },
      },
      {
        apiVersion: 'v1',
        kind: 'Pod',
        metadata: { name: node },
        spec: {
          nodeSelector: { 'kubernetes.io/hostname': node },
          terminationGracePeriodSeconds: 0,
          containers: [
            {
              name: 'c',
              image: 'busybox:1.36',
              command: ['sleep', '9999'],
              volumeMounts: [{ name: 'd', mountPath: '/d' }],
            },
          ],
          volumes: [{ name: 'd', persistentVolumeClaim: { claimName: node } }],
        },
      },
    ],
  });

/** What a server does, not what it has stored: the name in its certificate, and its version. */
async function configurationOf(server: Machine): Promise<string> {
  const names = await server.sh(
    'openssl s_client -connect 127.0.0.1:6443 </dev/null 2>/dev/null | openssl x509 -noout -text',
  );
  const version = await server.sh('kubectl -s https://127.0.0.1:6443 get --raw /version');
  return `${names.match(/step\d+\.test/g) ?? 'none'} ${/v(1\.\d+)/.exec(version)?.[1]}`;
}

/** The servers `a` and `b`, and `c`, which changes roles. */
class Scenario {
  isServer = false;
  configuration = 'none 1.36';
  backup: string | undefined;
  readonly a: Machine;
  readonly b: Machine;
  readonly c: Machine;
  readonly below: (limit: number) => number;

  constructor(a: Machine, b: Machine, c: Machine, random: () => number) {
    [this.a, this.b, this.c] = [a, b, c];
    this.below = (limit) => Math.floor(random() * limit);
  }

  get servers(): Machine[] {
    return [this.a, this.b, ...(this.isServer ? [this.c] : [])];
  }

  get anyServer(): Machine {
    return this.servers[this.below(this.servers.length)] ?? this.a;
  }

  /** Kills the command in one of its `steps`, each of which ends with a line of output. */
  async kill(machine: Machine, command: string, steps: number): Promise<void> {
    const [lines, seconds] = [this.below(steps), this.below(12) / 10];
    console.log(`${machine.name}: ${command.replace(/ --token.*/, '')}, killed ${seconds} s after line ${lines}`);
    await machine.sh(`: >killed.log; ${command} >killed.log 2>&1 &
      while kill -0 $! && [ "$(wc -l <killed.log)" -lt ${lines} ]; do sleep 0.02; done; sleep ${seconds}; kill -9 $! || true`);
  }

  /** Without another command, all servers must come to rest on one of `allowed`. */
  async settle(...allowed: string[]): Promise<void> {
    await eventually(async () => {
      for (const machine of [this.a, this.b, this.c])
        expect(await machine.sh("pgrep -af 'skiff.mjs (up|follow-cluste[r])' || true")).toBe('');
      const [first = '', ...others] = await Promise.all(this.servers.map(configurationOf));
      expect(others).toEqual(others.map(() => first));
      expect(allowed).toContain(first);
      for (const server of this.servers)
        expect(await server.sh('cat /var/lib/skiff/cluster.json')).not.toContain('proven');
      expect(await this.a.sh('skiff status')).not.toContain('has not reached');
      const versions = await this.a.sh('kubectl get nodes -o jsonpath={..kubeletVersion}');
      expect(versions.match(/1\.\d\d/g)).toEqual(Array(3).fill(first.split(' ')[1]));
      for (const node of ['a', 'c']) expect(await this.a.sh(`kubectl exec ${node} -- cat /d/data`)).toBe(node);
      this.configuration = first;
    }, patience);
  }
}

const operations: Record<string, (scenario: Scenario, step: number) => Promise<void>> = {
  async setting(s, step) {
    await s.kill(s.anyServer, `skiff up --tls-san step${step}.test`, 5);
    await s.settle(s.configuration, s.configuration.replace(/^\S+/, `step${step}.test`));
  },
  async 'bad setting'(s, step) {
    await s.kill(
      s.anyServer,
      `skiff up --tls-san step${step}.test --server-flag audit-policy-file=/etc/passwd --server-flag audit-log-path=-`,
      5,
    );
    await s.settle(s.configuration);
  },
  async version(s) {
    const next = s.configuration.endsWith('1.36') ? '1.37' : '1.36';
    await s.kill(s.anyServer, `skiff up --kubernetes-version ${next}`, 7);
    await s.settle(s.configuration, s.configuration.replace(/\S+$/, next));
  },
  async role(s) {
    const command = await s.a.sh(`skiff token create --role ${s.isServer ? 'agent' : 'server'}`);
    await s.kill(s.c, command, 6);
    await s.c.sh(command);
    s.isServer = !s.isServer;
    expect((await s.a.sh('skiff etcd members')).match(/healthy/g)).toHaveLength(s.servers.length);
    await s.settle(s.configuration);
  },
  async etcd(s, step) {
    const [server, command] = [s.anyServer, `skiff up --etcd-flag snapshot-count=${5000 + step}`];
    await s.kill(server, command, 3);
    await s.settle(s.configuration);
  },
  async rotation(s) {
    const server = s.anyServer;
    await s.kill(server, 'skiff certs rotate --ca front-proxy-ca', 2);
    await s.settle(s.configuration);
    await eventually(
      () => server.sh('skiff certs rotate --ca front-proxy-ca --finish || skiff certs rotate --ca front-proxy-ca'),
      patience,
    );
    await s.settle(s.configuration);
  },
  async backup(s) {
    await s.kill(s.b, 'skiff backup --volumes --strict all.tar.gz', 2);
    await s.b.sh('skiff backup --volumes --strict all.tar.gz');
    s.backup = s.configuration;
  },
  async restore(s, step) {
    if (s.backup === undefined) await operations.backup?.(s, step);
    for (const node of ['a', 'c']) await s.a.sh(`kubectl exec ${node} -- sh -c 'echo later >/d/data'`);
    for (const server of s.servers) await server.sh('skiff down --force');
    await s.kill(s.b, 'skiff restore all.tar.gz', 4);
    await s.b.sh('skiff restore all.tar.gz; skiff up');
    for (const server of s.servers.filter((one) => one !== s.b)) await server.join(s.b, 'server');
    // A pod without a controller keeps the old data until it is deleted.
    await s.b.sh('kubectl delete pod a c');
    for (const node of ['a', 'c']) await s.b.sh('kubectl apply -f -', volumeOn(node));
    await s.settle(s.backup ?? '');
  },
};

describe.skipIf(whyNoContainers() ?? whyNoKubectl() ?? whyNoProgram('etcd'))('killed operations', () => {
  test.each(seeds)(
    'end on the old or the new configuration, with the volumes: seed %i',
    { timeout: 1_800_000 },
    async (seed) => {
      await using lan = await Lan.create();
      const [a, b, c] = [await lan.add('a'), await lan.add('b'), await lan.add('c')];
      const scenario = new Scenario(a, b, c, seededRandom(seed));
      await a.sh('skiff up --ha --kubernetes-version 1.36');
      await b.join(a, 'server');
      await c.join(a, 'agent');
      for (const machine of [a, c]) {
        await machine.sh(`skiff image load ${await busyboxImage()}`);
        await a.sh(
          'kubectl apply -f -; kubectl wait --for=condition=Ready pod --all --timeout=120s',
          volumeOn(machine.name),
        );
        await a.sh(`kubectl exec ${machine.name} -- sh -c 'echo ${machine.name} >/d/data'`);
      }
      const remaining = [...Object.keys(operations), 'setting', 'role'];
      for (let step = 0; remaining.length > 0; step++) {
        const [name = ''] = remaining.splice(scenario.below(remaining.length), 1);
        await operations[name]?.(scenario, step).catch(async (error) => {
          for (const machine of lan.machines)
            console.log((await machine.attempt('tail -n 12 killed.log /run/skiff/*.log')).stdout, machine.logs(6));
          throw error;
        });
      }
    },
  );
});
