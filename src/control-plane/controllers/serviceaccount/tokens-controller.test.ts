import { afterEach, beforeEach, expect, test } from 'vitest';
import { NAMESPACE, type TestCluster, testCluster } from '../../../../test/support/controller-cluster.ts';
import { secrets, serviceaccounts } from '../../../kube/api/core/v1.gen.ts';
import { REPLACED_TOKEN_ANNOTATION, tokenHash } from '../../../kube/component-base/authentication/replaced-token.ts';
import { startServiceAccountTokensController } from './tokens-controller.ts';

let cluster: TestCluster;
beforeEach(async () => {
  cluster = await testCluster((context) =>
    startServiceAccountTokensController({
      ...context,
      rootCA: { current: () => 'CA' },
      legacyToken: (namespace, { name, uid }, secret) => `${namespace} ${name} ${uid} ${secret}`,
    }),
  );
});
afterEach(() => cluster.stop());

const ofAccount = (account: string) => ({
  metadata: { name: 's', annotations: { 'kubernetes.io/service-account.name': account } },
  type: 'kubernetes.io/service-account-token',
});

test('populates a token Secret, and deletes it with its service account', async () => {
  const { metadata } = await cluster.create(serviceaccounts, { metadata: { name: 'sa' } });
  await cluster.create(secrets, ofAccount('sa'));
  await cluster.quiet();
  const { data = {}, metadata: filled } = await cluster.get(secrets, 's');
  const text = Object.fromEntries(
    Object.entries(data).map(([key, value]) => [key, Buffer.from(value, 'base64').toString()]),
  );
  expect(text).toEqual({ 'ca.crt': 'CA', namespace: NAMESPACE, token: `${NAMESPACE} sa ${metadata.uid} s` });
  expect(filled.annotations?.['kubernetes.io/service-account.uid']).toBe(metadata.uid);
  await cluster.client.resource(serviceaccounts).delete(NAMESPACE, 'sa');
  await cluster.quiet();
  expect(await cluster.list(secrets)).toEqual([]);
});

test('deletes a token Secret without an account, but not a Secret of another type', async () => {
  await cluster.create(secrets, ofAccount('nobody'));
  await cluster.create(secrets, { ...ofAccount('nobody'), metadata: { name: 'other' }, type: 'Opaque' });
  await cluster.quiet();
  expect((await cluster.list(secrets)).map(({ metadata }) => metadata.name)).toEqual(['other']);
});

test.each([
  ['old', true],
  ['earlier', false],
])('with the hash of the token "%s" in the annotation, replaces the token "old": %s', async (named, isReplaced) => {
  await cluster.create(serviceaccounts, { metadata: { name: 'sa' } });
  const { metadata, type } = ofAccount('sa');
  const annotations = { ...metadata.annotations, [REPLACED_TOKEN_ANNOTATION]: tokenHash(named) };
  await cluster.create(secrets, { metadata: { ...metadata, annotations }, type, data: { token: btoa('old') } });
  await cluster.quiet();
  expect((await cluster.get(secrets, 's')).data?.token !== btoa('old')).toBe(isReplaced);
});
