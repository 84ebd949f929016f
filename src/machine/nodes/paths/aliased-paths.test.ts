import { expect, it } from 'vitest';
import type { NodePaths } from '../../../node/kubelet/exports.ts';
import { parseHostPathAlias } from '../../config/node-values.ts';
import { withAliases } from './aliased-paths.ts';

const plain: NodePaths = {
  locate: async (written) => written,
  locateSubPath: async () => undefined,
  companions: () => [],
  entryWithOwnMounts: () => undefined,
  forRuntime: async (mount) => mount,
  hostProc: async () => undefined,
};
const paths = withAliases(
  plain,
  ['/data/keys=/srv/keys:ro', '/data=/srv/data', '/var/run/x=/srv/x'].map(parseHostPathAlias),
);

it.each([
  ['/data/a/', '/srv/data/a', false],
  ['/data/a/../keys/b', '/srv/keys/b', true],
  ['/run/x', '/srv/x', false],
  ['/database', '/database', false],
])('gives a volume of %s the innermost alias', async (written, onHost, isReadOnly) => {
  expect(await paths.locate(written, { create: false, isClaim: false, spare: '' })).toBe(onHost);
  expect(paths.isReadOnly?.(written)).toBe(isReadOnly);
});

it('shows an alias in a volume above it, also through a subPath', async () => {
  expect(paths.companions('/data', { containerPath: '/data', readonly: false })).toEqual([
    { hostPath: '/srv/keys', containerPath: 'keys', readOnly: true },
  ]);
  expect(paths.companions('/', { containerPath: '/', readonly: true })).toEqual([]);
  expect(await paths.locateSubPath('/data', 'keys/a')).toEqual({ root: '/srv/keys', rest: 'a' });
});
