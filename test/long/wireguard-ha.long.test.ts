// WireGuard in a cluster of three servers with a supervised etcd.
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { Lan, type Machine } from '../support/hosts/machines.ts';
import { whyNoContainers, whyNoKubectl, whyNoProgram } from '../support/hosts/requirements.ts';
import { copyBusybox } from '../support/hosts/workloads/multi-node.ts';
import { echoPod, list } from '../support/hosts/workloads/network-pods.ts';

const reason =
  whyNoContainers() ?? whyNoKubectl() ?? whyNoProgram('etcd') ?? whyNoProgram('wg', 'wireguard-go', 'tcpdump');
const patiently = { timeout: 90_000, interval: 1000 };
const answerOf = ({ name }: Machine) => new RegExp(`^${name} .*10\\.244\\.`);

describe.skipIf(reason)('three servers', () => {
  let lan: Lan;
  let a: Machine;
  let b: Machine;
  let c: Machine;

  /** The pod of one machine asks that of another for its name. */
  const ask = (from: Machine, to: Machine) =>
    from.sh(`ip=$(kubectl get pod ${to.name} -o jsonpath={.status.podIP})
      kubectl exec ${from.name} -- timeout 3 wget -qO- http://$ip:8080/cgi-bin/who`);

  /** What the LAN sees of such a request, without TLS to API servers, kubelets and etcd. */
  async function capture(from: Machine, to: Machine): Promise<string> {
    await expect.poll(() => ask(from, to), patiently).toMatch(answerOf(to));
    await lan.gateway.sh(`rm -f tcpdump.log
      tcpdump -i lan -nlA --immediate-mode -Z root 'udp or port 8080' </dev/null >packets 2>tcpdump.log & echo $! >pid
      until grep -qs listening tcpdump.log; do sleep 0.1; done`);
    expect(await ask(from, to)).toMatch(answerOf(to));
    return lan.gateway.sh('sleep 0.5; kill $(cat pid); cat packets');
  }

  async function expectEncrypted(from: Machine, to: Machine, port = 51871): Promise<void> {
    const packets = await capture(from, to);
    expect(packets).toContain(`${from.address}.${port} > ${to.address}.${port}`);
    expect(packets).not.toMatch(/cgi-bin|10\.244\./);
  }

  const expectMtu = async (mtu: number) => {
    for (const machine of [a, b, c])
      await expect.poll(() => machine.sh('ip link show skiffwg0'), patiently).toContain(` mtu ${mtu} `);
    expect(await b.sh('kubectl -n kube-system get configmap skiff-network -o jsonpath={.data.pod-mtu}')).toBe(`${mtu}`);
  };

  beforeAll(async () => {
    lan = await Lan.create();
    [a, b, c] = [await lan.add('a'), await lan.add('b'), await lan.add('c')];
  });
  afterEach(({ task }) => {
    if (task.result?.state === 'fail') for (const machine of lan.machines) console.log(machine.logs(8));
  });
  afterAll(() => lan[Symbol.asyncDispose]());

  test('servers that join inherit encryption and the MTU', async () => {
    await a.sh('skiff up --ha --pod-routing wireguard --pod-mtu 1300');
    for (const machine of [b, c]) expect(await machine.join(a, 'server')).not.toMatch(/clear text|cluster keeps/);
    for (const machine of [a, b, c]) {
      await copyBusybox(machine);
      await machine.sh('skiff image load busybox.tar');
    }
    await a.sh('kubectl apply -f -', JSON.stringify(list(...[a, b, c].map(({ name }) => echoPod(name, name)))));
    await expectEncrypted(a, b);
    await expectEncrypted(b, c);
    await expectMtu(1300);
    expect(await c.sh('skiff status')).toMatch(/✓ encryption +WireGuard on 3 nodes/);
  });

  test('traffic stays encrypted while the first server is off, and when it returns with a new key', async () => {
    await a.powerOff();
    await expectEncrypted(b, c);
    await a.powerOn();
    await a.sh('skiff up');
    await expectEncrypted(c, a);
  });

  test('a server that restarts has the MTU and the port that another one has set', async () => {
    await b.sh('skiff down; skiff up --pod-mtu 1340 --wireguard-port 51900');
    await expectMtu(1340);
    expect(await a.sh('skiff down; skiff up 2>&1')).not.toContain('cluster keeps');
    expect(await a.sh('skiff config view')).toMatch(/pod-mtu +cluster +1340/);
    await expectMtu(1340);
    await expectEncrypted(a, b, 51900);
  });

  test('one server turns encryption off for all, and the capture then shows the request', async () => {
    expect(await c.refusal('skiff down; skiff up --pod-routing auto')).toContain('give --wireguard-port=');
    await c.sh('skiff up --pod-routing auto --wireguard-port=');
    expect(await capture(a, b)).toContain('GET /cgi-bin/who');
  });
});
