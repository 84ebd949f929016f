import { once } from 'node:events';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { eventually } from '../support/eventually.ts';
import { whyNoContainers, whyNoKubectl } from '../support/hosts/requirements.ts';
import { checkoutCommand, SkiffCluster } from '../support/hosts/skiff-cluster.ts';

const reason = whyNoContainers() ?? whyNoKubectl();

const config = new URL('../../examples/scheduler-plugin/scheduler.yaml', import.meta.url).pathname;

describe.skipIf(reason !== undefined)('a plugin in TypeScript, with the built command', () => {
  let cluster: SkiffCluster;
  const condition = () => cluster.kubectl('get pod thrifty -o jsonpath={.status.conditions[*].message}');

  beforeAll(async () => {
    cluster = await SkiffCluster.create('scheduler');
    const flags = ['--node-name=node-a', '--scheduler-config', config, '--server-flag', 'disable-scheduler=true'];
    expect(await cluster.skiff('up', ...flags)).toMatchObject({ code: 0, stderr: '' });
    await cluster.kubectl('label node node-a example.com/price=9');
    await cluster.kubectl('run thrifty --image=none --image-pull-policy=Never --annotations=example.com/max-price=1');
  });

  afterAll(() => cluster?.remove());

  it('is loaded by skiff explain from the configuration stored by skiff up', async () => {
    const { stdout } = await cluster.skiff('explain', 'thrifty');
    expect(stdout).toContain('node-a: rejected: node(s) were too expensive (NodePrice)');
  });

  it("runs in skiff scheduler, in place of the server's, with a port for health and metrics", async () => {
    expect(await condition()).toBe('');
    const scheduler = cluster.namespace.spawn(
      checkoutCommand,
      ['scheduler', '--config', config, '--data-dir', cluster.dataDir, '--secure-port=10259'],
      cluster.env,
    );
    const ended = once(scheduler, 'exit');
    scheduler.stderr?.resume();
    try {
      await eventually(async () => expect(await condition()).toContain('1 node(s) were too expensive.'), {
        withinMs: 60_000,
      });
      const get = (path: string, token: string) =>
        cluster.kubectl(
          `--kubeconfig=/dev/null -s https://127.0.0.1:10259 --insecure-skip-tls-verify --token=${token} get --raw ${path}`,
        );
      const tokenOf = async (name: string) => {
        await cluster.kubectl(`create serviceaccount ${name}`);
        return (await cluster.kubectl(`create token ${name}`)).trim();
      };
      await cluster.kubectl(
        'create clusterrolebinding scraper --clusterrole=system:monitoring --serviceaccount=default:scraper',
      );
      for (const path of ['/healthz', '/livez', '/readyz']) expect(await get(path, 'wrong')).toBe('ok');
      await expect(get('/metrics', 'wrong')).rejects.toThrow('You must be logged in');
      await expect(get('/metrics', await tokenOf('stranger'))).rejects.toThrow('Forbidden');
      await expect(get('/flagz', 'wrong')).rejects.toThrow('You must be logged in');
      const scraper = await tokenOf('scraper');
      expect(await get('/flagz', scraper)).toContain('\nsecure-port=10259\n');
      expect(await get('/statusz', scraper)).toContain('kube-scheduler statusz');
      expect(await get('/metrics/slis', scraper)).toContain('kubernetes_healthcheck{name="ping",type="readyz"} 1');
      const metrics = await get('/metrics', scraper);
      expect(metrics.match(/^scheduler_pending_pods{queue="gated"} 0$/gm)).toHaveLength(1);
      expect(metrics).toMatch(/^scheduler_schedule_attempts_total.*"unschedulable"} [1-9]/m);
    } finally {
      scheduler.kill();
    }
    expect(await ended).toEqual([0, null]);
  });
});
