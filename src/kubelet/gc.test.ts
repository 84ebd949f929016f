import { tmpdir } from 'node:os';
import { expect, test, vi } from 'vitest';
import { pauseImage } from '../api/pause-image.ts';
import { FakeClock } from '../utils/clock.ts';
import { silent } from '../utils/log.ts';
import { kubeletConfig } from './config/load.ts';
import type { KubeletConfig } from './config/settings.ts';
import { GarbageCollector } from './gc.ts';
import { criImage, loadedRecord } from './images/fixtures.ts';
import { STAGING_REPOSITORY } from './images/loaded.ts';

function setUp(fields: Partial<KubeletConfig> = {}) {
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
  const removeImage = vi.fn();
  const unused = {
    imageStatus: vi.fn(),
    removeContainer: vi.fn(),
    removePodSandbox: vi.fn(),
    reopenContainerLog: vi.fn(),
  };
  const collector = new GarbageCollector({
    config: kubeletConfig(fields),
    cri: { ...unused, listImages: async () => images, removeImage },
    imageStore: { list: async () => records },
    cache: { pods: () => [], refresh: vi.fn() },
    clock,
    log: silent,
    recorder: { event: vi.fn(), as: vi.fn() },
    node: { kind: 'Node', name: 'n', uid: 'n' },
    imageDir: tmpdir(),
    imageVolumes: () => [],
  });
  return { collector, clock, removeImage };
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
