import type { Namespace, ServiceAccount } from '../../../kube/api/core/v1.gen.ts';
import { ApiError } from '../../../kube/api/machinery/errors.ts';
import type { TestRequest } from './plugins.testing.ts';

const served = { uid: '', resourceVersion: '', creationTimestamp: '' };
export const meta = (name: string, more: object = {}) => ({ ...served, name, ...more });
export const namespace = (name: string, phase: 'Active' | 'Terminating' = 'Active', labels = {}): Namespace => ({
  apiVersion: 'v1',
  kind: 'Namespace',
  metadata: meta(name, { labels }),
  spec: {},
  status: { phase },
});
export const account = (more: Partial<ServiceAccount> = {}): ServiceAccount => ({
  apiVersion: 'v1',
  kind: 'ServiceAccount',
  metadata: meta('default'),
  ...more,
});
export const pod = (spec: object = {}, metadata: object = {}): TestRequest => ({
  resource: 'pods',
  kind: 'Pod',
  object: {
    metadata: { name: 'p', ...metadata },
    spec: { containers: [{ name: 'c', image: 'i' }], ...spec },
    status: {},
  },
});
export const refusal = async (run: Promise<unknown>) => {
  const error: unknown = await run.then(
    () => undefined,
    (e: unknown) => e,
  );
  if (!(error instanceof ApiError)) throw new Error(`expected a refusal, not ${String(error)}`);
  return error;
};
