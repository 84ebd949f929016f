import { setTimeout } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { Lan, type Machine } from '../support/hosts/machines.ts';
import { releaseCommand } from '../support/hosts/programs/package.ts';
import { whyNoContainers, whyNoKubectl, whyNoRelease } from '../support/hosts/requirements.ts';
import { install } from '../support/hosts/upgrade-hosts.ts';
import { copyBusybox } from '../support/hosts/workloads/multi-node.ts';
import { echoPod, list, urlOf } from '../support/hosts/workloads/network-pods.ts';

const patiently = { timeout: 60_000, interval: 1000 };
/** Two rounds of probes, with the time that one takes to decide. */
const ROUNDS_MS = 14_000;
const [PODS_V4, PODS_V6, VXLAN] = ['ip saddr 10.244.0.0/16', 'ip6 saddr fd00:10:244::/56', 'udp dport 4789'];
const FIREWALL = `table inet host {
  chain input { type filter hook input priority 0; policy drop; ct state established,related accept; iifname lo accept; meta l4proto icmpv6 accept; tcp dport 6443 accept; }
  chain forward { type filter hook forward priority 0; policy drop; }
}`;

// The tests build on each other.
describe.skipIf(whyNoContainers() ?? whyNoKubectl() ?? whyNoRelease())('pod traffic in one subnet', () => {
  let lan: Lan;
  let a: Machine;
  let b: Machine;
  /** A prefix that runs a command in a pod's network, also while its agent is down, and the other pod's addresses. */
  const flows: { machine: Machine; enter: string; to: string }[] = [];

  const onBoth = (script: string, input?: string) => Promise.all([a, b].map((one) => one.sh(script, input)));
  const filter = (...matches: string[]) =>
    lan.gateway.sh(
      'nft -f -',
      `flush ruleset
      table bridge cloud { chain pass { type filter hook forward priority 0; ${matches.map((one) => `${one} drop;`).join(' ')} }; }`,
    );
  const links = () =>
    Promise.all(flows.map(({ machine, to }) => machine.sh(`ip route get ${to} | grep -o 'dev [^ ]*' | cut -c5-`)));

  async function expectLinks(ipv4: string, ipv6: string): Promise<void> {
    await expect.poll(links, patiently).toEqual([ipv4, ipv6, ipv4, ipv6]);
    for (const { machine, enter, to } of flows)
      for (const from of [enter, ''])
        expect(await machine.sh(`${from} curl -sS -m 20 ${urlOf(to, 8080, 'megabyte')} | wc -c`)).toBe('1000000');
  }

  /** Each pod pings the other ten times a second, in both families. */
  async function withoutLoss(work: () => Promise<unknown>): Promise<void> {
    for (const [i, { machine, enter, to }] of flows.entries())
      await machine.sh(`${enter} busybox ping -i 0.1 ${to} </dev/null >ping${i} 2>&1 & echo $! >pid${i}`);
    await work();
    await setTimeout(1000);
    for (const [i, { machine }] of flows.entries()) {
      const output = await machine.sh(`kill -INT $(cat pid${i}); until grep transmitted ping${i}; do sleep 0.1; done`);
      const [sent = 0, received] = output.match(/\d+/g)?.map(Number) ?? [];
      expect(sent).toBeGreaterThan(5);
      expect(received).toBe(sent);
    }
  }

  beforeAll(async () => {
    lan = await Lan.create();
    [a, b] = [await lan.add('a'), await lan.add('b')];
    const command = await releaseCommand('91f44bfe');
    for (const [i, machine] of [a, b].entries()) {
      install(machine, { command });
      await machine.sh(`ip address add fd00:1::1${i}/64 dev lan nodad; sysctl -qw net.ipv4.conf.all.rp_filter=2`);
      await copyBusybox(machine);
    }
    await a.sh('skiff up --cluster-cidr 10.244.0.0/16,fd00:10:244::/56');
    await b.join(a, 'agent');
    await onBoth('skiff image load busybox.tar');
    await a.sh(
      'kubectl apply -f -; kubectl wait --for=condition=Ready pod/a pod/b --timeout=90s',
      JSON.stringify(list(echoPod('a', 'a'), echoPod('b', 'b'))),
    );
    for (const machine of [a, b]) {
      const enter = `nsenter -n -t ${await machine.sh('until pgrep -of "^httpd"; do sleep 0.1; done')}`;
      const addresses = await a.sh(`kubectl get pod ${machine === a ? 'b' : 'a'} -o 'jsonpath={.status.podIPs[*].ip}'`);
      for (const to of addresses.split(' ')) flows.push({ machine, enter, to });
    }
  });
  afterEach(async ({ task }) => {
    if (task.result?.state === 'fail') console.log(a.logs(8), b.logs(8), await onBoth('ip route; ip -6 route'));
  });
  afterAll(() => lan[Symbol.asyncDispose]());

  test('an upgrade loses no packet, although the VXLAN port is closed and one node cannot open a tunnel', async () => {
    await filter(VXLAN);
    await expectLinks('lan', 'lan');
    await b.sh('ip link add other up type vxlan dstport 4789 external');
    await withoutLoss(async () => {
      install(a);
      await a.sh('skiff up');
      await setTimeout(ROUNDS_MS);
      expect(await a.sh('skiff status')).toContain('not confirmed: the probe of b was refused');
      install(b);
      await b.sh('skiff up');
    });
    await expectLinks('lan', 'lan');
    expect(await b.sh('skiff status')).toContain('pods reach the pod network of a directly');
    expect(await b.sh('skiff logs agent')).toContain('VXLAN cannot replace direct routes');
    expect(await a.sh('grep -rh mtu /var/lib/skiff/cni --include=*.conflist')).toContain('1500');
    await b.sh('ip link delete other');
  });

  test('status fails while neither path works', async () => {
    await filter(VXLAN, PODS_V4);
    expect(await a.attempt('skiff status')).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/cannot reach the pod network of b\s.*Allow UDP 4789/),
    });
  });

  test('a filter on one family and one direction moves that family, until the filter is removed', async () => {
    await filter('ip6 saddr fd00:10:244:1::/64');
    await expectLinks('lan', 'skiffvx0');
    await withoutLoss(async () => {
      await filter();
      await expectLinks('lan', 'lan');
    });
  });

  test('VXLAN takes over behind host firewalls and strict reverse path filtering', async () => {
    await onBoth('sysctl -qw net.ipv4.conf.all.rp_filter=1; nft -f -', FIREWALL);
    await filter(PODS_V4, PODS_V6);
    await expectLinks('skiffvx0', 'skiffvx0');
    expect(await b.sh('skiff status')).toContain('pods reach the pod network of a through VXLAN over IPv6');
  });

  test('no packet is lost while an agent hangs, nor when both restart', async () => {
    await withoutLoss(async () => {
      const pid = await b.sh(`ss -Hlunp 'sport = 10064' | grep -om1 'pid=[0-9]*' | cut -c5-`);
      await b.sh(`kill -STOP ${pid}`);
      await setTimeout(ROUNDS_MS);
      await b.sh(`kill -CONT ${pid}`);
      await onBoth('skiff up --agent-flag max-pods=50');
    });
    await expectLinks('skiffvx0', 'skiffvx0');
  });

  test('a dead tunnel makes way for direct routes, and a NetworkPolicy does not disturb the probes', async () => {
    const spec = { podSelector: {}, ingress: [{ from: [{ podSelector: {} }] }] };
    await a.sh(
      'kubectl apply -f -',
      JSON.stringify({ apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', metadata: { name: 'pods' }, spec }),
    );
    for (const { machine, enter, to } of flows) {
      await expect
        .poll(async () => (await machine.attempt(`curl -m 1 ${urlOf(to, 8080)}`)).code, patiently)
        .not.toBe(0);
      await machine.sh(`${enter} curl -m 20 ${urlOf(to, 8080)}`);
    }
    expect(await a.sh('skiff status; kubectl delete networkpolicy pods')).toContain('of b through VXLAN');
    await filter(VXLAN);
    await expectLinks('lan', 'lan');
  });

  test('down leaves no route or tunnel', async () => {
    await filter(PODS_V4);
    await expectLinks('skiffvx0', 'lan');
    expect(await b.sh('skiff down >/dev/null 2>&1; ip route; ip -6 route; ip link')).not.toMatch(/skiff|10[.:]244/);
  });
});
