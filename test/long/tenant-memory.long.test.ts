import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { configmaps, secrets } from '../../src/kube/api/core/v1.gen.ts';
import { outputOf } from '../../src/lib/process/run.ts';
import { kubectlProgram, unmet, whyNoKubectl, whyNoRoot } from '../support/hosts/requirements.ts';
import { checkoutCommand } from '../support/hosts/skiff-cluster.ts';
import { CGROUPS, startLimitedServer } from './limited-server.ts';
import { fill, fillWithSecrets, LARGE_MAPS, Load, listSecrets, loads, randomText } from './tenant-loads.ts';

const MIB = 1024 * 1024;
/** How long a load runs before the other team starts. */
const HEAD_START_MS = 8000;
const isSkipped = unmet(whyNoRoot(), whyNoKubectl(), existsSync(CGROUPS) ? undefined : 'no cgroup v1 for memory');

/** The users "greedy" and "team" may edit the namespaces of their names. "guest" has no role. */
async function startCluster() {
  const server = await startLimitedServer(512 * MIB, ['greedy,greedy,1', 'team,team,2', 'guest,guest,3']);
  const kubectl = (kubeconfig: string) => (args: string) =>
    outputOf(kubectlProgram, ['--kubeconfig', kubeconfig, '--cache-dir', server.dir, ...args.split(' ')], {
      timeoutMs: 200_000,
    });
  const admin = kubectl(server.kubeconfig);
  for (const name of ['greedy', 'team']) {
    await admin(`create namespace ${name}`);
    await admin(
      `-n ${name} create rolebinding edit --clusterrole=edit --user=${name} --group=system:serviceaccounts:${name}`,
    );
  }
  const accounts = [];
  for (let i = 0; i < 8; i++) {
    await admin(`-n greedy create serviceaccount a${i}`);
    accounts.push((await admin(`-n greedy create token a${i}`)).trim());
  }
  for (let i = 0; i < LARGE_MAPS; i++)
    await server.client
      .resource(configmaps)
      .create('greedy', { metadata: { name: `large-${i}` }, data: { a: randomText(1e6) } });
  const nodes = spawn(checkoutCommand, ['simulate', '--kubeconfig', server.kubeconfig, '--nodes', '3'], {
    stdio: 'ignore',
  });
  const nodesEnded = once(nodes, 'exit');
  onTestFinished(async () => {
    nodes.kill('SIGKILL');
    await nodesEnded;
  });
  const config = {
    'current-context': 'a',
    contexts: [{ name: 'a', context: { cluster: 'a', user: 'a', namespace: 'team' } }],
    clusters: [
      { name: 'a', cluster: { server: `https://127.0.0.1:${server.port}`, 'insecure-skip-tls-verify': true } },
    ],
    users: [{ name: 'a', user: { token: 'team' } }],
  };
  writeFileSync(join(server.dir, 'team'), JSON.stringify(config));
  const team = kubectl(join(server.dir, 'team'));
  await team('create deployment web --image=web:0 --replicas=10');
  let version = 0;

  /** A new ConfigMap that is too large to skip the queue, and a rolling update. */
  async function rollOut(): Promise<void> {
    version++;
    await team(`create configmap v${version} --from-literal=a=${randomText(40_000)}`);
    await team(`set image deployment/web web=web:${version}`);
    expect(await team('rollout status deployment/web --timeout=90s')).toContain('successfully rolled out');
  }

  /** Rolls out under a load, once `isReady` has resolved. */
  async function under(
    name: string,
    run: (load: Load) => Promise<unknown>,
    isReady: (load: Load) => Promise<unknown> = () => sleep(HEAD_START_MS),
  ) {
    const load = new Load(server.port);
    let peak = 0;
    const sampling = load.repeat(1, () => {
      if (server.isAlive()) peak = Math.max(peak, server.anonymousBytes());
    });
    const running = run(load);
    try {
      await isReady(load);
      const started = performance.now();
      // The other loads are worth running too.
      expect.soft(await rollOut().catch(String), name).toBeUndefined();
      const seconds = ((performance.now() - started) / 1000).toFixed(1);
      const used = /^skiff_memory_used_bytes.* (\d+)$/m.exec(await admin('get --raw /metrics'))?.[1];
      console.log(
        `${name}: rollout ${seconds} s, peak ${Math.round(peak / MIB)} MiB, last measured ${Math.round(Number(used) / MIB)} MiB, ${JSON.stringify(load.statuses)}`,
      );
    } finally {
      load.stop();
      await Promise.all([running, sampling]);
      expect(server.isAlive(), `the server died of ${name}: ${server.log().slice(-3000)}`).toBe(true);
    }
    expect(load.withoutRetryAfter).toBe(0);
    expect(Object.keys(load.statuses).filter((status) => ['401', '403', '404', '500'].includes(status))).toEqual([]);
    return load.statuses;
  }
  await under(
    'no load',
    async () => {},
    async () => {},
  );
  return { server, admin, accounts, under };
}

test.skipIf(isSkipped)("in 512 MiB, no load from one tenant ends the server or another team's rollout", async () => {
  const { server, admin, accounts, under } = await startCluster();
  for (const [name, run] of Object.entries(loads)) {
    if (name !== 'large Events') await under(name, (load) => run(load, accounts));
  }
  const dropped = async () =>
    expect(await admin('get --raw /metrics')).toMatch(/^skiff_memory_dropped_events_total [1-9]/m);
  await under(
    'large Events',
    async (load) => loads['large Events']?.(load, accounts),
    () => server.until(dropped),
  );
  expect(await admin('-n team get events')).toContain('Scaled up replica set');
  expect(server.log()).not.toContain('request failed');
});

test.skipIf(isSkipped)(
  'a namespace that fills the memory is refused and named, and its loads still end nothing',
  async () => {
    const { server, admin, accounts, under } = await startCluster();
    await under('ConfigMaps', fill, (load) => server.until(async () => expect(load.statuses[507]).toBeGreaterThan(20)));
    for (const [name, run] of Object.entries(loads))
      await under(`${name}, when full`, (load) => Promise.all([run(load, accounts), fill(load)]));
    await admin('-n kube-system create deployment tool --image=tool');
    expect(await server.status()).toMatch(/memory .*namespace greedy \(\d+ MiB, largest kind: ConfigMap\)/);
    expect(server.log()).not.toContain('request failed');
  },
);

test.skipIf(isSkipped)('a server full of Secrets survives their lists, and refuses more after a restart', async () => {
  const { server, admin, under } = await startCluster();
  const isRefused = (load: Load) => server.until(async () => expect(load.statuses[507]).toBeGreaterThan(20));
  const count = async () => (await server.client.resource(secrets).list('greedy', { metadataOnly: true })).items.length;
  await under('Secrets', fillWithSecrets, isRefused);
  for (const accept of ['application/vnd.kubernetes.protobuf', 'application/yaml', 'application/json'])
    await under(`lists as ${accept}`, (load) => listSecrets(load, accept));
  const before = await count();
  await server.restart();
  await server.until(() => admin('get --raw /readyz'));
  await under('Secrets after a restart', fillWithSecrets, isRefused);
  // A new process has less fragmented memory.
  expect(await count()).toBeLessThan(before * 1.25);
  expect(await admin('-n greedy create quota secrets --hard=count/secrets=10')).toContain('created');
});
