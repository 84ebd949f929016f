import { tmpdir } from 'node:os';
import { expect, test, vi } from 'vitest';
import { FakeClock } from '../utils/clock.ts';
import { silent } from '../utils/log.ts';
import { GarbageCollector } from './gc.ts';
import { criImage, loadedRecord } from './images/fixtures.ts';
import { STAGING_REPOSITORY } from './images/loaded.ts';
import { pauseImage } from './pause/image.ts';

test('disk pressure removes every unused image except the loaded ones', async () => {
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
