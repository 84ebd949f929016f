import { expect, test } from 'vitest';
import { supportedFeatures } from './features.ts';

// Conformance suites choose their tests by these names.
test.each([false, true])('the features of a GatewayClass, with experimental routes: %s', (hasExperimentalRoutes) => {
  expect(
    supportedFeatures(Object({ hasExperimentalRoutes }))
      .map(({ name }) => name)
      .join(' '),
  ).toMatchSnapshot();
});
