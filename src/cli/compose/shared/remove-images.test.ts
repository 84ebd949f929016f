import { expect, test } from 'vitest';
import { composeProject } from '../../../../test/support/compose.ts';
import { ImageInUseError } from '../../../kubelet/images/inventory.ts';
import { imagesToRemove, removeImages } from './remove-images.ts';

const { project, objects } = composeProject(
  'services: { api: { build: . }, web: { build: ., image: named }, db: { image: db } }',
);
const workloads = objects
  .filter(({ kind }) => kind === 'Job')
  .map(({ metadata, spec }) => ({ metadata, template: spec.template }));

test.each([
  ['the file', { file: project, workloads: [] }],
  ['the workloads', { file: undefined, workloads }],
])('--rmi chooses images from %s', (_, source) => {
  expect(imagesToRemove('app', { ...source, rmi: 'local' })).toEqual(['app-api']);
  expect(imagesToRemove('app', { ...source, rmi: 'all' })).toEqual(['app-api', 'named', 'db']);
  expect(imagesToRemove('app', { ...source, rmi: 'all', services: new Set(['db']) })).toEqual(['db']);
});

test('an image that is absent is skipped, and one in use is kept without force', async () => {
  const lines: string[] = [];
  const image = (name: string) => ({
    id: name,
    repoTags: [`docker.io/library/${name}:latest`],
    repoDigests: [],
    sizeBytes: 1,
    loaded: true,
  });
  const images = {
    list: async () => [image('used'), image('free')],
    remove: async (name: string, force: boolean) => {
      if (name === 'used' && !force) throw new ImageInUseError('in use');
      return [name];
    },
  };
  await removeImages({ report: (line) => lines.push(line) }, images, ['absent', 'used', 'free']);
  expect(lines).toEqual(['Kept the image used, since a pod uses it', 'free: removed']);
});
