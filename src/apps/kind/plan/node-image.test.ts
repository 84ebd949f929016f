import { expect, it } from 'vitest';
import { checkNodeImageBuild } from './node-image.ts';

const image = 'example/node:v1.35.1';

it.each([{ image }, { image, type: 'release' }])('skips the build of a release with %j', (options) => {
  expect(checkNodeImageBuild('v1.35.1', options)).toMatch(/^no image is built.* Kubernetes 1\.35 /);
});

it.each([[''], ['./kubernetes'], ['https://example.com/v1.35.1.tar.gz'], ['v1.30.0'], ['v1.35.1', 'source']])(
  'refuses to build "%s"',
  (source, type = 'release') => {
    expect(() => checkNodeImageBuild(source, { image, type })).toThrow('Name a release from 1.34');
  },
);

it.each([{}, { image: 'node:latest' }, { image }])('refuses %j, which would not select the release', (options) => {
  expect(() => checkNodeImageBuild('v1.36.0', options)).toThrow('Use --image kindest/node:v1.36.0');
});
