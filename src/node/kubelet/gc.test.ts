import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { pauseImage } from '../../kube/api/contracts/pause-image.ts';
import type { Pod } from '../../kube/api/core/v1.gen.ts';
import { FakeClock } from '../../lib/async/clock.ts';
import { silent } from '../../lib/log.ts';
import { criImage, loadedRecord } from '../container-runtime/images/fixtures.testing.ts';
import { STAGING_REPOSITORY } from '../container-runtime/images/loaded.ts';
import { kubeletConfig } from './config/load.ts';
import type { KubeletConfig } from './config/settings.ts';
import { container, instance, pod, runtime, sandbox } from './container/fixtures.testing.ts';
import { GarbageCollector, type GarbageOptions } from './gc.ts';

function setUp(fields: Partial<KubeletConfig> = {}, more: Partial<GarbageOptions> = {}) {
  const images = [
    criImage('pause', pauseImage),
    criImage('loaded by an earlier release', 'r.example:5000/a:1'),
    criImage('loaded by digest', 'r.example/b@sha256:1'),
    criImage('loaded and also pulled', 'r.example/c:dev', 'r.example/c:1', 'r.example/c@sha256:2'),
    criImage('pulled', 'r.example:5000/d:1', 'r.example:5000/d@sha256:3'),
    criImage('pulled over a loaded tag', 'r.example/e:1', 'r.example/e@sha256:4'),
    criImage('replaced by a newer load'),
    criImage('interrupted load', `${STAGING_REPOSITORY}:x-0`),
  ];
  const records = [
    loadedRecord('r.example/b@sha256:1'),
    loadedRecord('r.example/c:dev'),
    loadedRecord('r.example/e:1', 'sha256:4'),
  ];
  const clock = new FakeClock();
  const removeImage = vi.fn(async (_id: string) => {});
  const cri = {
    imageStatus: async (name: string) => images.find(({ repoTags }) => repoTags.includes(name)),
    listContainers: async () => [],
    removeContainer: vi.fn(async (_id: string) => {}),
    removePodSandbox: vi.fn(async (_id: string) => {}),
    reopenContainerLog: vi.fn(),
  };
  const collector = new GarbageCollector({
    config: kubeletConfig(fields),
    cri: { ...cri, listImages: async () => images, removeImage },
    imageStore: { list: async () => records },
    cache: { pods: () => [], refresh: vi.fn() },
    clock,
    log: silent,
    recorder: { event: vi.fn(), as: vi.fn() },
    node: { kind: 'Node', name: 'n', uid: 'n' },
    imageDir: tmpdir(),
    podsDir: '/nonexistent',
    activePods: () => [],
    ...more,
  });
  return { collector, clock, cri, removeImage };
}

test('images unused for imageMaximumGCAge are removed from a disk with room', async () => {
  const { collector, clock, removeImage } = setUp({ imageMaximumGCAge: '1h', imageGCHighThresholdPercent: 100 });
  await collector.collectImages();
  await clock.advance(3_600_000);
  await collector.collectImages();
  expect(removeImage).not.toHaveBeenCalled();
  await clock.advance(1);
  await collector.collectImages();
  expect(removeImage).toHaveBeenCalledTimes(4);
});

test('disk pressure removes every unused image except the loaded ones', async () => {
  const { collector, clock, removeImage } = setUp();
  await collector.reclaim();
  await clock.advance(120_000);
  await collector.reclaim();
  expect(removeImage.mock.calls.flat()).toEqual([
    'pulled',
    'pulled over a loaded tag',
    'replaced by a newer load',
    'interrupted load',
  ]);
});

test('keeps an image that a pod starts to use during collection, and continues after a failed removal', async () => {
  const active: Pod[] = [pod({ containers: [container('invalid', { image: 'Not Valid' })] })];
  const { collector, removeImage } = setUp({ imageMinimumGCAge: '0s' }, { activePods: () => active });
  removeImage.mockImplementationOnce(async () => {
    active.push(pod({ containers: [container('a', { image: 'r.example/e:1' })] }));
    throw new Error('timeout');
  });
  await collector.reclaim();
  expect(removeImage.mock.calls.flat()).toEqual(['pulled', 'replaced by a newer load', 'interrupted load']);
});

function scratch(): string {
  const dir = mkdtempSync(join(tmpdir(), 'skiff-gc-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  return dir;
}

test('removes old instances and their termination logs, unless they may be running', async () => {
  const podsDir = scratch();
  const logs = join(podsDir, 'u1', 'containers', 'a');
  mkdirSync(logs, { recursive: true });
  const instances = (['running', 'exited', 'unknown', 'exited'] as const).map((state, i) => {
    writeFileSync(join(logs, `${i}`), '');
    return instance(container('a'), state, { id: `${i}`, sandboxId: `s${i}`, terminationLog: join(logs, `${i}`) });
  });
  const sandboxes = instances.map(({ sandboxId }, i) => sandbox({ id: sandboxId, ready: i === 0 }));
  const cache = { pods: () => [runtime(instances, sandboxes)], refresh: vi.fn() };
  const { collector, cri } = setUp({}, { podsDir, cache });
  await collector.collectContainers();
  expect([cri.removeContainer.mock.calls, cri.removePodSandbox.mock.calls]).toEqual([[['3']], [['s3']]]);
  expect(readdirSync(logs)).toEqual(['0', '1', '2']);
});

test.each([
  ['before', undefined, ['old']],
  ['after', 'new', ['new', 'old']],
])('no log is lost if the runtime fails %s it has opened the new one', async (_, written, expected) => {
  const dir = scratch();
  const logPath = join(dir, '0.log');
  writeFileSync(logPath, 'old');
  const cache = { pods: () => [runtime([instance(container('a'), 'running', { logPath })])], refresh: vi.fn() };
  const { collector, cri } = setUp({ containerLogMaxSize: '1' }, { cache });
  cri.reopenContainerLog.mockImplementation(async () => {
    if (written) writeFileSync(logPath, written);
    throw new Error('timeout');
  });
  await collector.rotateLogs();
  expect(readdirSync(dir).map((name) => readFileSync(join(dir, name), 'utf8'))).toEqual(expected);
  expect(readFileSync(logPath, 'utf8')).toBe(expected[0]);
});

test("a container's log limit lowers the node's size and number of files", async () => {
  const dir = scratch();
  const logPath = join(dir, '0.log');
  for (const suffix of ['', '.20200101-000000', '.20200102-000000']) writeFileSync(logPath + suffix, `log${suffix}`);
  const limited = instance(container('a'), 'running', { logPath, logLimit: '3:3' });
  await setUp({}, { cache: { pods: () => [runtime([limited])], refresh: vi.fn() } }).collector.rotateLogs();
  expect(
    readdirSync(dir)
      .map((name) => readFileSync(join(dir, name), 'utf8'))
      .sort(),
  ).toEqual(['log', 'log.20200102-000000']);
});

test('with an external runtime, removes only images that the node added', async () => {
  const ownImages = { hasAdded: (id: string) => id === 'pulled', removed: vi.fn(async (_id: string) => {}) };
  const { collector, removeImage } = setUp({ imageMinimumGCAge: '0s' }, { ownImages });
  await collector.reclaim();
  expect([removeImage.mock.calls, ownImages.removed.mock.calls]).toEqual([[['pulled']], [['pulled']]]);
});

test('instances that never started do not displace the one with the writable layer', async () => {
  const states = ['created', 'created', 'created', 'exited', 'exited'] as const;
  const instances = states.map((state, i) => instance(container('a'), state, { id: String(i) }));
  const { collector, cri } = setUp({}, { cache: { pods: () => [runtime(instances)], refresh: vi.fn() } });
  await collector.collectContainers();
  expect(cri.removeContainer.mock.calls.flat()).toEqual(['2', '4']);
});

test("reopens a running container's deleted log", async () => {
  const dir = scratch();
  writeFileSync(join(dir, 'kept'), '');
  const of = (id: string, state: 'running' | 'exited') =>
    instance(container(id), state, { id, logPath: join(dir, id) });
  const pod = runtime([of('kept', 'running'), of('deleted', 'running'), of('ended', 'exited')]);
  const { collector, cri } = setUp({}, { cache: { pods: () => [pod], refresh: vi.fn() } });
  cri.reopenContainerLog.mockResolvedValue(undefined);
  await collector.rotateLogs();
  expect(cri.reopenContainerLog.mock.calls).toEqual([['deleted']]);
});
