import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { namespaces, pods } from '../../src/kube/api/core/v1.gen.ts';
import { networkpolicies } from '../../src/kube/api/networking/v1.gen.ts';
import { CommandError } from '../../src/lib/process/run.ts';
import { whyNoTestNetwork } from '../support/hosts/requirements.ts';
import { testSeed } from '../support/seed.ts';
import { isAllowed } from './plain-model.ts';
import { NAMESPACES, PODS, PORTS, policyGenerator } from './random-policies.ts';
import { idOf, Testbed } from './testbed.ts';

const reason = whyNoTestNetwork();
if (reason) console.log(`NetworkPolicy enforcement tests are skipped: ${reason}`);

/** `POLICY_ROUNDS=300 SEED=7` runs the all-pairs test for longer. */
const ROUNDS = Number(process.env.POLICY_ROUNDS ?? 12);
const SEED = testSeed();
/** A probe that is repeated until it matches need not wait long. */
const RETRY_MS = 300;

describe.skipIf(reason !== undefined)('NetworkPolicy enforcement on three nodes', () => {
  let bed: Testbed;
  beforeAll(async () => {
    bed = await Testbed.start();
  });
  afterAll(() => bed?.close());

  const ipOf = (id: string, family = 0) => PODS.find((pod) => idOf(pod) === id)?.ips[family] ?? id;
  const tables = (node: number) => bed.sh(`n${node}`, 'nft list tables');
  const create = (namespace: string, name: string, spec: object) =>
    bed.client.resource(networkpolicies).create(namespace, { metadata: { name }, spec: { podSelector: {}, ...spec } });
  const label = (namespace: string, name: string, labels: Record<string, string>) =>
    bed.client
      .resource(pods)
      .patch(namespace, name, { type: 'merge', body: { metadata: { labels: { color: null, ...labels } } } });
  /** Each key is "FROM TO [PORT]", probed over TCP. */
  const reachability = async (wanted: Record<string, boolean>, patienceMs?: number) => {
    const ids = Object.keys(wanted);
    const probes = ids.map((id) => {
      const [from = '', to = '', port = 80] = id.split(' ');
      return { id, from, protocol: 'TCP', host: ipOf(to), port: Number(port) };
    });
    const seen = await bed.probe(
      probes,
      ids.filter((id) => wanted[id]).map((id) => `answered ${id}`),
      patienceMs,
    );
    return Object.fromEntries(ids.map((id) => [id, seen.has(`answered ${id}`)]));
  };
  const becomes = (wanted: Record<string, boolean>) =>
    expect.poll(() => reachability(wanted, RETRY_MS)).toEqual(wanted);
  const restart = async (...args: Parameters<Testbed['startEnforcer']>) => {
    await bed.enforcer(args[0]).stop();
    return bed.startEnforcer(...args);
  };

  afterEach(async () => {
    for (const namespace of NAMESPACES) await bed.client.resource(networkpolicies).deleteCollection(namespace);
    for (const node of [0, 1, 2]) await expect.poll(() => tables(node)).not.toContain('skiff');
  });

  it(
    'matches a plain model for all pairs of nine pods, while policies and labels change',
    async () => {
      const generator = policyGenerator(SEED);
      const models = PODS.map((pod) => ({ ...pod, labels: {} }));
      const namespaceLabels: Record<string, Record<string, string>> = {};
      const policies: (ReturnType<typeof generator.policy> & { name: string })[] = [];
      const verdicts = { allowed: 0, denied: 0 };
      for (let round = 0; round < ROUNDS; round++) {
        for (const { namespace, name } of policies.length > 4 ? policies.splice(0, 3) : [])
          await bed.client.resource(networkpolicies).delete(namespace, name);
        // Every third round changes labels only.
        for (let i = 0; i < (round % 3 === 2 ? 0 : 3); i++) {
          const policy = { ...generator.policy(), name: `p${round}-${i}` };
          policies.push(policy);
          await create(policy.namespace, policy.name, policy.spec);
        }
        for (const pod of models.filter(() => round === 0 || generator.pick(true, false))) {
          pod.labels = generator.labels();
          await label(pod.namespace, pod.name, pod.labels);
        }
        const namespace = generator.pick('x', 'y', 'z');
        namespaceLabels[namespace] = generator.labels();
        const body = { metadata: { labels: { color: null, ...namespaceLabels[namespace] } } };
        await bed.client.resource(namespaces).patch('', namespace, { type: 'merge', body });

        const pairs = models.flatMap((from) => models.filter((to) => to !== from).map((to) => ({ from, to })));
        const probes = pairs.flatMap(({ from, to }) =>
          to.ips.flatMap((host, family) =>
            ['TCP', 'UDP'].flatMap((protocol) =>
              PORTS.map((port) => {
                const packet = { from, fromIP: from.ips[family] ?? '', to, toIP: host, protocol, port };
                const allowed = isAllowed({ namespaces: namespaceLabels, policies }, packet);
                verdicts[allowed ? 'allowed' : 'denied']++;
                return {
                  id: `${idOf(from)} ${host} ${protocol} ${port}`,
                  from: idOf(from),
                  host,
                  protocol,
                  port,
                  allowed,
                };
              }),
            ),
          ),
        );
        const expected = probes.filter(({ allowed }) => allowed).map(({ id }) => `answered ${id}`);
        const mismatches = async () => {
          const seen = await bed.probe(probes, expected, RETRY_MS);
          return probes.filter(({ id, allowed }) =>
            allowed ? !seen.has(`answered ${id}`) : seen.has(`answered ${id}`) || seen.has(`received ${id}`),
          );
        };
        await expect.poll(mismatches, { message: `round ${round}: ${JSON.stringify(policies)}` }).toEqual([]);
      }
      expect(Math.min(verdicts.allowed, verdicts.denied)).toBeGreaterThan(ROUNDS * 100);
    },
    120_000 + ROUNDS * 5000,
  );

  it('drops packets with a forged source address', async () => {
    // xa and yc run on node 0, xb and ya on node 1. Only y may reach xb; xa may reach nothing.
    await create('x', 'deny', {
      policyTypes: ['Ingress', 'Egress'],
      ingress: [{ from: [{ namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': 'y' } } }] }],
    });
    await becomes({ 'yc xb': true, 'zb xb': false, 'xa ya': false });
    const forgeries = [
      ['zb', ipOf('yc'), ipOf('xb')],
      ['zb', ipOf('yb'), ipOf('xb')],
      ['zb', ipOf('yc', 1), ipOf('xb', 1)],
      ['xa', '10.244.0.99', ipOf('ya')],
      ['xa', '198.51.100.7', ipOf('ya')],
      ['xa', 'fd00:1::99', ipOf('ya', 1)],
    ].map(([from = '', localAddress = '', host = '']) => ({
      id: `${from} ${localAddress}`,
      from,
      localAddress,
      host,
      protocol: 'UDP',
      port: 80,
    }));
    const addresses = (verb: string) =>
      Promise.all(
        forgeries.map(({ from, localAddress }) =>
          bed.sh(from, `ip address ${verb} ${localAddress}/${localAddress.includes(':') ? '128 nodad' : 32} dev lo`),
        ),
      );
    await addresses('add');
    try {
      const control = { id: 'control', from: 'yc', host: ipOf('xb'), protocol: 'UDP', port: 80 };
      expect(await bed.probe([...forgeries, control], ['answered control'])).toEqual(
        new Set(['received control', 'answered control']),
      );
      // The same packets arrive once there is no policy.
      await bed.client.resource(networkpolicies).delete('x', 'deny');
      const all = forgeries.map(({ id }) => `received ${id}`);
      await expect
        .poll(async () => [...(await bed.probe(forgeries, all, RETRY_MS))])
        .toEqual(expect.arrayContaining(all));
    } finally {
      await addresses('del');
    }
  });

  it('distinguishes SCTP from TCP', async () => {
    const record = 'chain c { type filter hook prerouting priority 0; add @ports { sctp dport }; }';
    await bed.sh('xa', `nft 'table ip t { set ports { type inet_service; flags dynamic; }\n${record}\n}'`);
    await create('x', 'sctp', { ingress: [{ ports: [{ protocol: 'SCTP', port: 81 }] }] });
    await becomes({ 'ya xa 80': false, 'ya xa 81': false, 'xa ya': true });
    // The kernel may lack SCTP sockets, so a raw socket sends the common header.
    const send = `send(S, pack("nnNN", 5000, $_, 0, 0), 0, sockaddr_in(0, inet_aton("${ipOf('xa')}"))) or die $! for 80, 81`;
    await bed.sh('ya', `perl -MSocket -e 'socket(S, AF_INET, SOCK_RAW, 132) or die $!; ${send}'`);
    await expect.poll(() => bed.sh('xa', 'nft list set ip t ports')).toContain('elements = { 81 }');
    await bed.sh('xa', 'nft delete table ip t');
  });

  it('stays in force while the agent is down, and catches up when it returns', async () => {
    await create('x', 'deny', {});
    await becomes({ 'ya xa': false, 'xa yc': true });
    await bed.enforcer(0).stop();
    await create('y', 'deny', {});
    expect(await reachability({ 'ya xa': false, 'xa yc': true })).toEqual({ 'ya xa': false, 'xa yc': true });
    bed.startEnforcer(0);
    await becomes({ 'ya xa': false, 'xa yc': false, 'xa zb': true });
  });

  it.each([
    'nft flush ruleset',
    'nft flush map inet skiff-network-policy ingress-v4',
    'nft insert rule inet skiff-network-policy forward-ingress accept',
  ])('restores its table after "%s"', async (command) => {
    await create('x', 'deny', {});
    await becomes({ 'ya xa': false, 'xa ya': true });
    await bed.sh('n0', command);
    await becomes({ 'ya xa': false, 'xa ya': true });
  });

  it('isolates a new pod before it starts, even on the address of a pod that the API still lists', async () => {
    await create('x', 'trust-y', {
      ingress: [{ from: [{ namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': 'y' } } }] }],
    });
    await becomes({ 'yc xa': true, 'yc zb': true });
    await create('z', 'deny', { podSelector: { matchLabels: { new: 'true' } } });
    const spec = { nodeName: 'n0', containers: [{ name: 'main', image: 'none' }] };
    const pod = await bed.client
      .resource(pods)
      .create('z', { metadata: { name: 'new', labels: { new: 'true' } }, spec });
    bed.enforcer(0).setSandbox(pod, { id: 'new', createdAt: 1, ips: [ipOf('yc')] });
    await bed.enforcer(0).prepare(pod, [ipOf('yc')]);
    const wanted = { 'yc xa': false, 'zb yc': false, 'yc zb': true };
    expect(await reachability(wanted)).toEqual(wanted);

    // Force-deleted, it keeps running for a while.
    await bed.client.resource(pods).delete('z', 'new', { gracePeriodSeconds: 0 });
    expect(await reachability(wanted)).toEqual(wanted);
    bed.enforcer(0).setSandbox(pod, undefined);
    await becomes({ 'yc xa': true, 'zb yc': true });
  });

  it("allows a DNS cache on the node, and nothing else there, by a rule for the cluster's DNS pods", async () => {
    const [service, local, other] = ['10.96.0.10', '169.254.20.10', '169.254.20.11'];
    await bed.sh(
      'n0',
      `for address in ${service} ${local} ${other}; do ip address add $address/32 dev lo; done
      nft 'table ip cache { chain in { type filter hook prerouting priority raw; th dport 53 notrack; }
        chain out { type filter hook output priority raw; th sport 53 notrack; }; }'`,
    );
    await bed.listenOnNode(0, [53, 80]);
    const enforcer = bed.enforcer(0);
    enforcer.setDnsServiceIPs([service]);
    const dns = {
      namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': 'kube-system' } },
      podSelector: { matchLabels: { 'k8s-app': 'kube-dns' } },
    };
    await create('x', 'dns', { policyTypes: ['Egress'], egress: [{ to: [dns] }] });
    await create('y', 'deny', { policyTypes: ['Egress'] });
    const only = (allowed: boolean) => ({
      [`xa ${service} 53`]: allowed,
      [`xa ${local} 53`]: allowed,
      [`xa ${local} 80`]: false,
      [`xa ${other} 53`]: false,
      [`yc ${service} 53`]: false,
      [`zb ${other} 53`]: true,
    });
    await becomes(only(false));
    enforcer.setDnsCacheIPs([service, local]);
    await becomes(only(true));
    enforcer.setDnsCacheIPs([]);
    await becomes(only(false));
    enforcer.setDnsServiceIPs([]);
  });

  it('fails closed for a policy that nft refuses, and enforces the others', async () => {
    await restart(0, (run) => (command, args, input) => run(command, args, input?.replace('dport 666', 'dport 66666')));
    await create('x', 'refused', { ingress: [{ ports: [{ port: 666 }] }, { ports: [{ port: 80 }] }] });
    await create('x', 'good', { ingress: [{ ports: [{ port: 81 }] }] });
    await create('y', 'deny', {});
    await becomes({ 'za xa 80': false, 'za xa 81': true, 'za yc': false, 'za xb 80': true });
    expect(bed.events).toEqual([expect.stringMatching(/^refused FailedToProgram .*out of range/i)]);
    expect(bed.failures[0]).toBeUndefined();
    await restart(0);
  });

  it('reports a failure and holds back only selected pods while nft does not work', async () => {
    let broken = true;
    const failure = new CommandError('nft: no memory', 1);
    const enforcer = await restart(
      0,
      (run) =>
        (command, ...rest) =>
          broken && command === 'nft' ? Promise.reject(failure) : run(command, ...rest),
    );
    await create('x', 'deny', {});
    const prepare = async (namespace: string) =>
      enforcer.prepare(await bed.client.resource(pods).get(namespace, 'a'), []);
    await expect(prepare('x')).rejects.toThrow('nft: no memory');
    await prepare('y');
    await expect.poll(() => bed.failures[0]).toBe('nft: no memory');
    broken = false;
    await expect.poll(() => bed.failures[0]).toBeUndefined();
    await becomes({ 'ya xa': false, 'xa ya': true });
  });
});
