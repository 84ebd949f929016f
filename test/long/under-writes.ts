import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { configmaps } from '../../src/kube/api/core/v1.gen.ts';
import type { Machine } from '../support/hosts/machines.ts';

/** Runs `work` while ConfigMaps are created through each of `servers`, and expects every acknowledged one afterwards. */
export async function underWrites(servers: readonly Machine[], work: () => Promise<void>): Promise<void> {
  const apis = await Promise.all(servers.map(async (server) => (await server.client()).resource(configmaps)));
  const acknowledged: string[] = [];
  let [isDone, failed] = [false, 0];
  const writers = apis.map(async (api) => {
    for (; !isDone; await sleep(250)) {
      await api.create('default', { metadata: { generateName: 'write-' } }).then(
        ({ metadata }) => acknowledged.push(metadata.name),
        () => failed++,
      );
    }
  });
  try {
    await work();
  } finally {
    isDone = true;
    await Promise.all(writers);
  }
  console.log(`${acknowledged.length} writes were acknowledged, and ${failed} failed`);
  expect(acknowledged.length).toBeGreaterThan(10);
  for (const api of apis) {
    const stored = new Set((await api.list('default')).items.map(({ metadata }) => metadata.name));
    expect(acknowledged.filter((name) => !stored.has(name))).toEqual([]);
  }
}
