import { expect, it } from 'vitest';
import type { ContainerMount } from '../volumes/types.ts';
import { recursionOf, withRroOption, writableSubmounts } from './recursive-read-only.ts';

const mount: ContainerMount = {
  hostPath: '/',
  containerPath: '/host',
  readonly: true,
  propagation: 'PROPAGATION_PRIVATE',
  hasSubmounts: true,
};

it.each<[Partial<ContainerMount>, string | undefined, string | undefined]>([
  [{}, 'CRI', 'OCI spec'],
  [{ propagation: 'PROPAGATION_HOST_TO_CONTAINER' }, 'OCI spec', 'OCI spec'],
  [{ hasSubmounts: false, recursiveReadOnly: 'IfPossible' }, 'CRI', 'OCI spec'],
  [{ hasSubmounts: false }, undefined, undefined],
  [{ recursiveReadOnly: 'Disabled' }, undefined, undefined],
  [{ readonly: false }, undefined, undefined],
])('makes %j recursive through %s, and on containerd 1 through %s', (change, current, old) => {
  expect(recursionOf({ ...mount, ...change }, { recursiveReadOnly: true })).toBe(current);
  expect(recursionOf({ ...mount, ...change }, { recursiveReadOnly: true, needsRroOption: true })).toBe(old);
});

it('warns about writable submounts on a node without the feature, unless the pod accepts or forbids them', () => {
  const support = { recursiveReadOnly: false };
  expect(recursionOf(mount, support)).toBeUndefined();
  expect(writableSubmounts([mount], support)).toEqual([expect.stringContaining('/host stay writable')]);
  expect(writableSubmounts([mount], { recursiveReadOnly: true })).toEqual([]);
  expect(() => recursionOf({ ...mount, recursiveReadOnly: 'Enabled' }, support)).toThrow('/host stay writable');
  for (const change of [
    { recursiveReadOnly: 'IfPossible' },
    { recursiveReadOnly: 'Disabled' },
    { hasSubmounts: false },
  ]) {
    expect(recursionOf({ ...mount, ...change }, support)).toBeUndefined();
    expect(writableSubmounts([{ ...mount, ...change }], support)).toEqual([]);
  }
});

it('adds the option to the named mounts of a spec, and fails for one that it lacks', () => {
  const spec = (options: string) =>
    `{"limit":18446744073709551615,"mounts":[{"destination":"/a","options":[${options}]},{"destination":"/b","options":["ro"]}]}`;
  expect(withRroOption(spec('"ro"'), ['/a'])).toBe(spec('"ro","rro"'));
  expect(() => withRroOption(spec('"ro"'), ['/c'])).toThrow('no mount at /c');
});
