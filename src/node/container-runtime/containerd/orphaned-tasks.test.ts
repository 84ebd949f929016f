import { expect, test } from 'vitest';
import type { Container, ContainerState } from '../cri/types.ts';
import { RpcError } from '../util/rpc-error.ts';
import { orphanedTasks } from './orphaned-tasks.ts';

const container = (id: string, state: ContainerState): Container => ({
  id,
  state,
  podSandboxId: 's',
  metadata: { name: id, attempt: 0 },
  image: { image: '' },
  imageRef: '',
  createdAt: '',
  labels: {},
  annotations: {},
});

test('kills and deletes only the tasks of exited containers', async () => {
  const containers = [
    container('starting', 'CONTAINER_CREATED'),
    container('running', 'CONTAINER_RUNNING'),
    ...['completed', 'cancelled', 'dead'].map((id) => container(id, 'CONTAINER_EXITED')),
  ];
  const calls: string[] = [];
  const leaks = await orphanedTasks({
    listContainers: async (filter) => containers.filter(({ state }) => state === (filter?.state?.state ?? state)),
    listTasks: async () => ['s', 'starting', 'running', 'cancelled', 'dead'],
    async signalContainer(id, signal) {
      if (id === 'dead') throw new RpcError('NotFound', 'process already finished');
      calls.push(`signal ${signal} ${id}`);
    },
    deleteTask: async (id) => void calls.push(`delete ${id}`),
  });
  for (const leak of leaks) await leak.remove();
  expect(calls).toEqual(['signal 9 cancelled', 'delete cancelled', 'delete dead']);
});
