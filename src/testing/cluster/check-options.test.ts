import { expect, test, vi } from 'vitest';
import { startCluster } from './index.ts';

test('a misspelt option gives a warning, and the cluster starts', async () => {
  using warn = vi.spyOn(console, 'warn').mockImplementation(() => {});
  const options = { https: false, node: 3 };
  await (await startCluster(options)).stop();
  expect(warn.mock.calls).toEqual([[expect.stringContaining('there is no option "node", so it is ignored')]]);
});

test.each(['featureGates', 'addons'])('%s as an object is refused by name', (name) =>
  expect(startCluster({ [name]: { GenericWorkload: true } })).rejects.toThrow(`${name} must be an array of names`),
);
