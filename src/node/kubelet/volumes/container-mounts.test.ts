import { expect, test } from 'vitest';
import type { VolumeMount } from '../../../kube/api/core/v1.gen.ts';
import { pod } from '../container/fixtures.testing.ts';
import { containerMounts } from './container-mounts.ts';
import { mounted } from './set-up.ts';
import { fakeMounter } from './util/fake-mounter.testing.ts';

async function mountsOf(...volumeMounts: VolumeMount[]): Promise<string[]> {
  const node = {
    locate: async (path: string) => path,
    locateSubPath: async (_: string, subPath: string) =>
      subPath.includes('pods') ? { root: '/own/pods', rest: '' } : undefined,
    companions: () => [{ hostPath: '/own/pods', containerPath: 'pods' }],
    entryWithOwnMounts: () => undefined,
    forRuntime: async <T>(mount: T) => mount,
    hostProc: async () => undefined,
  };
  const { mounts } = await containerMounts({
    pod: pod({ containers: [{ name: 'main', image: 'image', resources: {}, volumeMounts }] }),
    podsDir: '/unused',
    container: 'main',
    env: new Map(),
    volumes: new Map([
      ['log', { ...mounted('/var/log'), written: '/var/log' }],
      ['other', mounted('/other')],
    ]),
    mounter: fakeMounter(),
    hooks: { node, ensurePropagation: async () => {} },
  });
  return mounts.map(({ hostPath, containerPath, readonly }) => `${hostPath}:${containerPath}${readonly ? ':ro' : ''}`);
}

test("mounts the node's log directory inside a /var/log volume, with the same readOnly setting", async () => {
  expect(await mountsOf({ name: 'log', mountPath: '/l', readOnly: true })).toEqual([
    '/var/log:/l:ro',
    '/own/pods:/l/pods:ro',
  ]);
});

test("redirects a subPath to the node's directory", async () => {
  expect(await mountsOf({ name: 'log', mountPath: '/l', subPath: './pods/' })).toEqual(['/own/pods:/l']);
});

test('skips the extra mount if the container has its own mount at that path', async () => {
  const mounts = await mountsOf({ name: 'log', mountPath: '/l' }, { name: 'other', mountPath: '/l/pods/' });
  expect(mounts).toEqual(['/var/log:/l', '/other:/l/pods/']);
});

test('mounts nothing inside a Bidirectional mount, from which it would reach the host', async () => {
  expect(await mountsOf({ name: 'log', mountPath: '/l', mountPropagation: 'Bidirectional' })).toEqual(['/var/log:/l']);
});
