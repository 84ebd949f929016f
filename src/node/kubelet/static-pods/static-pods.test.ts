import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { prepareStaticPod } from '../../../daemons/agent/static-pod-rules.ts';
import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import { FakeClock } from '../../../lib/async/clock.ts';
import { silent } from '../../../lib/log.ts';
import { kubeletConfig } from '../config/load.ts';
import { staticSourceOf } from '../container/static-pod.ts';
import { parseManifest } from './manifest.ts';
import { MissingSourceError, manifestSources } from './sources.ts';
import { StaticPods } from './static-pods.ts';

const manifest = (image = 'a', spec = '', name = 'web') =>
  `apiVersion: v1\nkind: Pod\nmetadata: {name: "${name}"}\nspec:\n  containers: [{name: c, image: ${image}}]\n  ${spec}\n`;
const parse = (text: string, nodeName = 'n', warn = (_pod: Pod, _message: string) => {}) =>
  parseManifest(text, { source: 'file', nodeName, now: 0, prepare: prepareStaticPod, warn });
const uidOf = (text: string, nodeName?: string) => parse(text, nodeName)[0]?.metadata.uid ?? '';

describe('a manifest', () => {
  test('becomes a defaulted pod of this node', () => {
    expect(parse(manifest())).toMatchObject([
      {
        metadata: { name: 'web-n', namespace: 'default', annotations: { 'kubernetes.io/config.source': 'file' } },
        spec: { nodeName: 'n', restartPolicy: 'Always', containers: [{ imagePullPolicy: 'Always' }] },
      },
    ]);
  });

  test('takes its QoS class from its containers if its own resources are empty', () => {
    const [pod] = parse(manifest('a, resources: {requests: {cpu: 1}}', 'resources: {}'));
    expect([pod?.spec.resources, pod?.status.qosClass]).toEqual([undefined, 'Burstable']);
  });

  test('has a UID that depends on its content and the node, not on formatting', () => {
    const json =
      '{"spec":{"containers":[{"image":"a","name":"c"}]},"metadata":{"name":"web"},"kind":"Pod","apiVersion":"v1"}';
    const uid = uidOf(manifest());
    expect([uidOf(json), uidOf(`---\n# note\n${manifest()}---\n`), staticSourceOf(uid)]).toEqual([uid, uid, 'file']);
    expect(new Set([uid, uidOf(manifest('b')), uidOf(manifest(), 'other')]).size).toBe(3);
    expect(staticSourceOf(crypto.randomUUID())).toBeUndefined();
  });

  test.each([
    ['', 'expected a Pod'],
    [manifest().replace('Pod', 'Deployment'), 'expected a Pod'],
    [manifest('a', 'restartPolicy: Sometimes'), 'spec.restartPolicy: Unsupported value'],
    [manifest('a', 'volumes: [{name: v, secret: {secretName: s}}]'), 'static pods may not reference secrets'],
    [manifest('a', '', '../x'), 'invalid name'],
    [manifest('a', '', ''), 'metadata.name is required'],
  ])('is rejected: %#', (text, message) => {
    expect(() => parse(text)).toThrow(message);
  });

  test.each([
    [manifest('a', 'hostNetwrk: true'), 'unknown field "spec.hostNetwrk"'],
    [`${manifest()}---\n${manifest('b', '', 'other')}`, 'all but the first YAML document'],
    [manifest('b', 'containers: [{name: c, image: a}]'), 'containers'],
  ])('runs with a warning: %#', (text, message) => {
    const warnings: string[][] = [];
    const pods = parse(text, 'n', ({ metadata }, warning) => warnings.push([metadata.name, warning]));
    expect(pods).toMatchObject([{ spec: { containers: [{ image: 'a' }] } }]);
    expect(warnings).toEqual([['web-n', expect.stringContaining(message)]]);
  });
});

describe('static pods', () => {
  async function setUp(initial: Record<string, string>, leftovers: Pod[] = [], isMissing = false) {
    const clock = new FakeClock();
    const state = { files: initial, isDown: false, isMissing, workers: leftovers, log: [] as string[] };
    const name = (uid: string) => state.workers.find((pod) => pod.metadata.uid === uid)?.spec.containers[0]?.image;
    const remove = (uid: string) => void state.log.push(`remove ${name(uid)}`);
    const pods = new StaticPods({
      clock,
      log: silent,
      parse,
      source: {
        kind: 'file',
        intervalMs: 1000,
        async read() {
          if (state.isDown) throw new Error('unavailable');
          if (state.isMissing) throw new MissingSourceError('missing');
          return new Map(Object.entries(state.files).map(([file, text]) => [file, () => text]));
        },
      },
      workers: {
        pods: () => state.workers,
        add(pod) {
          state.workers.push(pod);
          state.log.push(`add ${name(pod.metadata.uid)}`);
        },
        remove,
        hasOrphans: async () => leftovers.length > 0,
        removeOrphans: async (isOrphan) =>
          leftovers
            .map(({ metadata: { uid, namespace = '', name } }) => ({ uid, namespace, name }))
            .filter(isOrphan)
            .forEach(({ uid }) => void remove(uid)),
      },
      report: (problem) => void state.log.push(problem),
      onChange() {},
    });
    pods.start();
    onTestFinished(() => pods.stop());
    return async (change: Partial<typeof state> = {}) => {
      Object.assign(state, change);
      await clock.advance(5000);
      return state.log.splice(0);
    };
  }

  test('a changed or restored pod starts when its predecessor is gone', async () => {
    const step = await setUp({ f: manifest('a') });
    expect(await step()).toEqual(['add a']);
    expect(await step({ files: { f: manifest('b') } })).toEqual(['remove a']);
    expect(await step({ workers: [] })).toEqual(['add b']);
    expect(await step({ files: {} })).toEqual(['remove b']);
    expect(await step({ files: { f: manifest('b') } })).toEqual([]);
    expect(await step({ workers: [] })).toEqual(['add b']);
  });

  test('a broken manifest or source keeps its pod, and is reported once', async () => {
    const step = await setUp({ f: manifest('a') });
    await step();
    expect(await step({ files: { f: '{' } })).toEqual([expect.stringMatching(/^f: line 1.*last valid version/)]);
    expect(await step({ isDown: true, files: {} })).toEqual([]);
    expect(await step({ isDown: false, files: { f: manifest('a'), g: manifest('b') } })).toEqual([
      'g: an earlier manifest defines default/web-n too',
    ]);
  });

  test('a manifest that is broken when the agent starts keeps the pods of the last agent', async () => {
    const step = await setUp({ f: '{' }, parse(manifest('old')));
    expect(await step()).toEqual([expect.stringMatching(/^f: line 1.*are kept until it is fixed$/)]);
    expect(await step({ files: {} })).toEqual(['remove old']);
  });

  test('a missing directory keeps its pods, and is reported only if it has some', async () => {
    const step = await setUp({ f: manifest('a') }, [], true);
    expect(await step()).toEqual([]);
    expect(await step({ isMissing: false })).toEqual(['add a']);
    expect(await step({ isMissing: true })).toEqual(['static pods are kept: missing']);
    expect(await step({ isMissing: false })).toEqual([]);
  });

  test('a directory that is missing when the agent starts keeps the pods of the last agent', async () => {
    const step = await setUp({}, parse(manifest('old')), true);
    expect(await step()).toEqual(['static pods are kept: missing']);
    expect(await step({ isMissing: false })).toEqual(['remove old']);
  });

  test('a pod whose manifest changed while the agent was down is replaced', async () => {
    const step = await setUp({ f: manifest('new') }, parse(manifest('old')));
    expect(await step()).toEqual(['remove old']);
    expect(await step({ workers: [] })).toEqual(['add new']);
  });
});

describe('sources', () => {
  async function read(index: number, fields: object) {
    const source = manifestSources(kubeletConfig({ ...fields }))[index];
    onTestFinished(() => source?.close?.());
    return [...((await source?.read(() => {})) ?? [])].map(([, text]) => text());
  }

  test('a path is a file, or a directory without its hidden files and subdirectories', async () => {
    const dir = mkdtempSync(join(tmpdir(), 'manifests-'));
    onTestFinished(() => rmSync(dir, { recursive: true }));
    mkdirSync(join(dir, 'sub'));
    for (const name of ['b', 'a.yaml', '.a.yaml.swp', 'sub/c']) writeFileSync(join(dir, name), name);
    expect(await read(0, { staticPodPath: dir })).toEqual(['a.yaml', 'b']);
    expect(await read(0, { staticPodPath: join(dir, 'b') })).toEqual(['b']);
    await expect(read(0, { staticPodPath: join(dir, 'missing') })).rejects.toThrow(MissingSourceError);
    symlinkSync('loop', join(dir, 'loop'));
    await expect(read(0, { staticPodPath: dir })).rejects.toThrow('loop');
  });

  test('a deleted file is a removal; a deleted directory or an empty one on another file system is not', async () => {
    const dir = mkdtempSync(join(tmpdir(), 'manifests-'));
    const elsewhere = mkdtempSync('/dev/shm/manifests-');
    const path = join(dir, 'manifests');
    const [source] = manifestSources(kubeletConfig({ staticPodPath: path }));
    onTestFinished(() => {
      source?.close?.();
      for (const one of [dir, elsewhere]) rmSync(one, { recursive: true });
    });
    const count = async () => (await source?.read(() => {}))?.size;
    writeFileSync(path, '');
    expect(await count()).toBe(1);
    rmSync(path);
    expect(await count()).toBe(0);
    writeFileSync(join(elsewhere, 'a'), '');
    symlinkSync(elsewhere, path);
    expect(await count()).toBe(1);
    rmSync(path);
    await expect(count()).rejects.toThrow('does not exist');
    mkdirSync(path);
    await expect(count()).rejects.toThrow('as after an unmount');
  });

  test('a URL is read with its headers', async () => {
    const server = createServer(({ headers }, response) => response.writeHead(headers.key ? 200 : 403).end('text'));
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    onTestFinished(() => server.close().closeAllConnections());
    const staticPodURL = `http://127.0.0.1:${Object(server.address()).port}/`;
    expect(await read(1, { staticPodURL, staticPodURLHeader: { key: ['k'] } })).toEqual(['text']);
    await expect(read(1, { staticPodURL })).rejects.toThrow('HTTP status 403');
  });
});
