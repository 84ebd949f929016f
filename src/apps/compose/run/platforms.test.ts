import { expect, test } from 'vitest';
import { composeProject, type Files } from '../../../../test/support/compose.ts';
import { placePlatforms } from './platforms.ts';

const nodesOf = (...architectures: string[]) =>
  architectures.map((name) => ({
    metadata: {
      name,
      uid: name,
      resourceVersion: '1',
      creationTimestamp: '',
      labels: { 'kubernetes.io/os': 'linux', 'kubernetes.io/arch': name },
    },
  }));

function check(platform: string, ...architectures: string[]) {
  const { project } = composeProject(`services:\n  app:\n    image: a\n    platform: "${platform}"`);
  return () => placePlatforms(project.services, nodesOf(...architectures));
}

test.each(['', 'linux', 'linux/arm64', 'linux/arm64/v8', 'Linux/AArch64', 'arm64'])(
  'an arm64 node runs the platform "%s"',
  (platform) => expect(check(platform, 'arm64')).not.toThrow(),
);

test.each([
  ['linux/amd64', 'linux/amd64'],
  ['x86_64', 'linux/amd64'],
  ['linux/arm/v7', 'linux/arm'],
  ['windows', 'windows'],
])('an arm64 node does not run %s', (platform, named) =>
  expect(check(platform, 'arm64')).toThrow(
    `compose.yaml:4: services.app.platform: no node is or emulates ${named}: remove the key to run the image for linux/arm64,`,
  ),
);

test('one node of the platform is enough', () => expect(check('linux/amd64', 'arm64', 'amd64')).not.toThrow());

test('DOCKER_DEFAULT_PLATFORM applies to the services without a platform, also from .env', () => {
  const platformsOf = (files: Files, env = {}) =>
    composeProject(
      { 'compose.yaml': 'services:\n  app: { image: a }\n  own: { image: a, platform: arm64 }', ...files },
      { env },
    ).project.services;
  const refusal =
    'compose.yaml:2: services.app: no node is or emulates linux/amd64, which DOCKER_DEFAULT_PLATFORM asks for: unset the variable to run the image for linux/arm64,';
  for (const services of [
    platformsOf({}, { DOCKER_DEFAULT_PLATFORM: 'linux/amd64' }),
    platformsOf({ '.env': 'DOCKER_DEFAULT_PLATFORM=linux/x86_64' }),
  ]) {
    expect(() => placePlatforms(services, nodesOf('arm64'))).toThrow(refusal);
    expect(services.map(({ deploy }) => deploy.constraints.map(({ value }) => value))).toEqual([['amd64'], ['arm64']]);
  }
  for (const value of ['', 'linux/arm64/v8'])
    expect(() => placePlatforms(platformsOf({}, { DOCKER_DEFAULT_PLATFORM: value }), nodesOf('arm64'))).not.toThrow();
});

test('a service is emulated only if no node has its platform', () => {
  const { services } = composeProject({
    'compose.yaml': 'services:\n  app: { build: ., platform: linux/amd64 }',
    Dockerfile: '',
  }).project;
  const emulating = nodesOf('arm64').map(({ metadata }) => ({
    metadata: { ...metadata, labels: { ...metadata.labels, 'skiff.dev/emulated-arch': 'amd64' } },
  }));
  expect(placePlatforms(services, [...emulating, ...nodesOf('amd64')])).toEqual(services);
  expect(placePlatforms(services, emulating)).toMatchObject([
    {
      build: { platform: 'linux/amd64' },
      deploy: { constraints: [{ label: 'skiff.dev/emulated-arch', value: 'amd64' }] },
    },
  ]);
  expect(check('linux/amd64', 'arm64')).toThrow('qemu-user-static');
});
