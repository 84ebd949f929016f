import { Readable } from 'node:stream';
import { expect, it, vi } from 'vitest';
import { crictl } from './crictl.ts';

const container = (id: string, name: string, state: string) => ({ id, metadata: { name }, state, labels: {} });
const cri = {
  listContainers: vi
    .fn()
    .mockResolvedValue([container('1', 'web', 'CONTAINER_RUNNING'), container('2', 'job', 'CONTAINER_EXITED')]),
  listImages: vi.fn().mockResolvedValue(['a', 'b'].map((id) => ({ id, repoTags: [`${id}:1`] }))),
  pullImage: vi.fn(),
  imageStatus: vi.fn(),
  removeImage: vi.fn(),
  close() {},
};
const run = (command: string) => Readable.from(crictl(command.split(' '), cri)).toArray();

it.each([
  ['ps -q', ['1']],
  ['ps -aq', ['1', '2']],
  ['ps -aq --name ^j', ['2']],
  ['image ls -q b', ['b']],
])('answers %s', async (command, lines) => {
  expect(await run(command)).toEqual(lines);
});

it.each([
  ['pull -q a', 'has no --quiet'],
  ['rmi -o json a', 'has no --output'],
  ['inspecti -o table a', 'prints only json'],
  ['images a b', 'at most one repository'],
])('refuses %s', async (command, cause) => {
  await expect(run(command)).rejects.toThrow(cause);
});

it('pulls one image at a time', async () => {
  await crictl(['pull', 'a', 'b'], cri).next();
  expect(cri.pullImage.mock.calls).toEqual([['a', undefined]]);
});
