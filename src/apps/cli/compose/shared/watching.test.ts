import { expect, test } from 'vitest';
import { composeProject } from '../../../../../test/support/compose.ts';
import { buildsBeforeStart } from '../../../compose/exports.ts';
import { withRebuilds } from './watching.ts';

test('a changed service is built although its image exists, and no other is', () => {
  const { project } = composeProject('services: { changed: { build: . }, same: { build: . }, pulled: { image: a } }');
  const services = withRebuilds(project.services, ({ name }) => name !== 'same');
  expect(buildsBeforeStart(services, {}, () => true).map(({ name }) => name)).toEqual(['changed']);
});
