// Swarm stack files and builds on two nodes, with the installed package.
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { eventually } from '../support/eventually.ts';
import { installTarball, packCurrentBuild, pathWithNode } from '../support/hosts/programs/package.ts';
import { startRegistry } from '../support/hosts/programs/registry.ts';
import { whyNoProgram } from '../support/hosts/requirements.ts';
import { SkiffCluster } from '../support/hosts/skiff-cluster.ts';
import { busybox, composeHelpers, server } from '../support/hosts/workloads/compose-projects.ts';

let cluster: SkiffCluster;
const { skiff, project, exec } = composeHelpers(() => cluster);
const podField = async (namespace: string, service: string, path: string) => {
  const selector = `compose.skiff.dev/service=${service}`;
  const text = await cluster.kubectl([
    'get',
    'pods',
    '-n',
    namespace,
    '-l',
    selector,
    '-o',
    `jsonpath={.items[*]${path}}`,
  ]);
  return text.split(' ').toSorted();
};

describe.skipIf(process.getuid?.() !== 0 || whyNoProgram('buildah', 'docker-registry', 'skopeo'))(
  'skiff compose on two nodes (needs root, buildah, docker-registry and skopeo)',
  { timeout: 600_000 },
  () => {
    beforeAll(async () => {
      cluster = await SkiffCluster.create('stack');
      mkdirSync(join(cluster.home, 'pack'));
      cluster.command = await installTarball(
        await packCurrentBuild(join(cluster.home, 'pack')),
        join(cluster.home, 'user'),
      );
      cluster.env.PATH = pathWithNode;
      await cluster.up('--nodes', '2', '--registry-mirror', 'mirrored.test=http://127.0.0.1:5000');
    });
    afterAll(() => cluster.remove());

    test('a built image runs on every node, with host-mode ports and placement', async () => {
      const compose = project(
        'stack',
        {
          services: {
            agent: {
              build: { context: '.', args: { WORD: 'built' }, secrets: ['key'], additional_contexts: ['more=./more'] },
              init: true,
              command: 'httpd -f -p 80 -h /srv',
              ports: [{ target: 80, published: 8090, mode: 'host' }],
              deploy: { mode: 'global' },
            },
            pinned: { ...server('pinned'), deploy: { placement: { constraints: ['node.hostname == node-a-2'] } } },
          },
          secrets: { key: { file: 'key' } },
        },
        {
          Dockerfile: `FROM ${busybox}\nARG WORD\nCOPY --from=more page /srv/\nRUN --mount=type=secret,id=key echo $WORD $(cat /run/secrets/key /srv/page) >/srv/index.html\n`,
          key: 'with\n',
          'more/page': 'context\n',
        },
      );
      await skiff(...compose, 'up', '--wait', '--strict');
      expect(await podField('stack', 'agent', '.spec.nodeName')).toEqual(['node-a', 'node-a-2']);
      expect(await podField('stack', 'pinned', '.spec.nodeName')).toEqual(['node-a-2']);
      for (const host of ['127.0.0.1', ...(await podField('stack', 'agent', '.status.hostIP'))])
        expect(await eventually(() => cluster.fetch(`http://${host}:8090/`))).toBe('built with context\n');
      const answer = await exec('stack', 'pinned', 'nslookup -type=a tasks.agent.stack.svc.cluster.local');
      for (const address of await podField('stack', 'agent', '.status.podIP')) expect(answer).toContain(address);
      expect(await exec('stack', 'pinned', 'timeout 5 wget -qO- http://tasks.agent/')).toBe('built with context\n');
      await skiff(...compose, 'down');
    });

    test('a rolling update keeps serving, and pauses at an unhealthy replica', async () => {
      const version = (text: string) =>
        project('rolling', {
          services: {
            web: {
              ...server(text),
              ports: ['8091:80'],
              pre_stop: [{ command: 'sleep 3' }],
              healthcheck: { test: 'wget -qO- http://127.0.0.1/ | grep -v broken', interval: '1s', timeout: '2s' },
              deploy: {
                replicas: 2,
                update_config: { order: 'start-first' },
                restart_policy: { condition: 'on-failure' },
              },
            },
          },
        });
      const get = () => cluster.fetch('http://127.0.0.1:8091/');
      await skiff(...version('one'), 'up', '--wait', '--strict');
      expect(await eventually(get)).toBe('one\n');
      let updating = true;
      const update = skiff(...version('two'), 'up', '--wait').finally(() => (updating = false));
      while (updating) expect(await get()).toMatch(/^(one|two)\n$/);
      await update;
      await eventually(async () => expect(await podField('rolling', 'web', '.metadata.name')).toHaveLength(2));
      expect(await get()).toBe('two\n');
      expect(await cluster.skiff(...version('broken'), 'up')).toMatchObject({
        code: 1,
        stderr: expect.stringContaining('web: is unhealthy'),
      });
      expect(await get()).toBe('two\n');
      await skiff(...version('two'), 'down');
    });

    test("base images come from a registry on localhost, and through the node's mirror", async () => {
      const registry = await startRegistry(cluster.namespace, { port: 5000, plainHttp: true, address: '127.0.0.1' });
      try {
        for (const host of ['localhost:5000', 'mirrored.test']) {
          project('based', {}, { Dockerfile: `FROM ${host}/team/busybox:1\nRUN echo ${host} >/from\n` });
          await skiff('image', 'build', join(cluster.home, 'based'), '-t', `based:${host.slice(0, 5)}`);
          expect(await skiff('image', 'ls')).toMatch(new RegExp(`based:${host.slice(0, 5)} .*node-a,node-a-2`));
        }
      } finally {
        await registry.stop();
      }
    });

    test('diagnostics find no problem in the healthy cluster', async () => {
      const summary = await skiff('diagnostics', join(cluster.home, 'healthy.tar.gz'));
      // Beside another suite, the machine really is slow.
      expect(summary).toMatch(/No problems found|Checks with warnings\n- load: .*\n\n/);
      expect(summary).not.toMatch(/Failed checks|Objects with problems|Last errors in logs|Not collected/);
    });
  },
);
