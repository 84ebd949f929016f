import { expect, it } from 'vitest';
import { defaultSysctlsProblem } from '../config/sysctl-names.ts';
import { pod } from '../container/fixtures.testing.ts';
import { forbiddenSysctl, podSysctls, sysctlAllowlist } from './sysctls.ts';

const defaults = { 'net/core/somaxconn': '1', 'kernel.sem': '2', 'kernel.domainname': '3', 'user.max_x': '4' };

it.each([
  [{}, 'net.core.somaxconn kernel.sem kernel.domainname'],
  [{ hostNetwork: true }, 'kernel.sem'],
  [{ hostIPC: true }, 'net.core.somaxconn kernel.domainname'],
  [{ hostUsers: false }, 'net.core.somaxconn kernel.sem kernel.domainname user.max_x'],
])('gives a pod with %j the default sysctls of its own namespaces', (spec, names) => {
  expect(Object.keys(podSysctls(pod(spec), defaults)).join(' ')).toBe(names);
});

it("lets a pod's sysctl replace a default, in either spelling", () => {
  const of = pod({ securityContext: { sysctls: [{ name: 'net.core.somaxconn', value: '9' }] } });
  expect(podSysctls(of, { 'net/core/somaxconn': '1' })).toEqual({ 'net.core.somaxconn': '9' });
});

it.each([
  ['user.max_x', {}, true],
  ['user.max_x', { hostUsers: false }, false],
  ['kernel.domainname', { hostNetwork: true }, true],
  ['kernel.domainname', {}, false],
])('forbids an allowlisted %s with %j: %s', (name, spec, isForbidden) => {
  const of = pod({ ...spec, securityContext: { sysctls: [{ name, value: '1' }] } });
  expect(forbiddenSysctl(of, sysctlAllowlist(['user.*', 'kernel.domainname']), 38) !== undefined).toBe(isForbidden);
});

it.each([
  [defaults, undefined],
  [{ 'vm.swappiness': '1' }, expect.stringContaining('is not a sysctl within')],
  [{ 'net.': '1' }, expect.stringContaining('is not a sysctl within')],
  [{ 'net/a': '1', 'net.a': '2' }, '"net.a" is given twice'],
])('checks the defaults %j', (given, problem) => expect(defaultSysctlsProblem(given)).toEqual(problem));
