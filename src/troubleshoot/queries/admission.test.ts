import { expect, test } from 'vitest';
import { explainPlugin } from './admission.ts';

const explain = (plugin: string, message: string) =>
  explainPlugin(plugin, Object({ message, object: { namespace: 'ns' } }), (words) => `kubectl ${words}`);

test.each([
  ['restricted', 'baseline'],
  ['baseline', 'privileged'],
])('a denial by PodSecurity at the level %s names the field, and offers %s as a risk', (level, lower) => {
  expect(explain('PodSecurity', `violates PodSecurity "${level}:v1.36": host namespaces (hostPID=true)`)).toMatchObject(
    {
      remedy: expect.arrayContaining(['  hostPID=true']),
      risky: [`kubectl label --overwrite namespace ns pod-security.kubernetes.io/enforce=${lower}`],
    },
  );
});

test('a denial by NamespaceLifecycle advises another namespace', () => {
  expect(explain('NamespaceLifecycle', 'it is being terminated').remedy).toEqual([
    expect.stringMatching(/^Use another namespace/),
  ]);
});
