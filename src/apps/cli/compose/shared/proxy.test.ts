import { expect, test, vi } from 'vitest';
import { containerProxy } from './proxy.ts';

const cluster = { HTTP_PROXY: 'http://a', HTTPS_PROXY: 'http://b', NO_PROXY: 'c' };

test.each([
  [undefined, cluster, { ...cluster, https_proxy: 'http://b', NO_PROXY: 'c,.svc' }, 0],
  [{ http_proxy: 'http://me:secret@d' }, cluster, { http_proxy: 'http://me:secret@d', NO_PROXY: '.svc' }, 0],
  [{}, cluster, undefined, 0],
  [undefined, { HTTPS_PROXY: 'http://me:secret@b' }, undefined, 1],
  [undefined, { HTTPS_PROXY: 'http://127.0.0.1:3128' }, undefined, 1],
])("Docker's %j and the cluster's %j give containers %j", (docker, cluster, expected, warnings) => {
  const warn = vi.fn();
  expect(containerProxy({ docker, cluster, exceptions: '.svc' }, warn)).toEqual(expected);
  expect(warn).toHaveBeenCalledTimes(warnings);
});
