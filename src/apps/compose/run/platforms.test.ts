import { expect, test } from 'vitest';
import { composeProject } from '../../../../test/support/compose.ts';
import { checkPlatforms } from './platforms.ts';

function check(platform: string, ...architectures: string[]) {
  const { project } = composeProject(`services:\n  app:\n    image: a\n    platform: "${platform}"`);
  const nodes = architectures.map((name) => ({
    metadata: {
      name,
      uid: name,
      resourceVersion: '1',
      creationTimestamp: '',
      labels: { 'kubernetes.io/os': 'linux', 'kubernetes.io/arch': name },
    },
  }));
  return () => checkPlatforms(project.services, nodes);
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
    `compose.yaml:4: services.app.platform: no node is ${named}, and Skiff does not emulate platforms: remove the key to run the image for linux/arm64,`,
  ),
);

test('one node of the platform is enough', () => expect(check('linux/amd64', 'arm64', 'amd64')).not.toThrow());
