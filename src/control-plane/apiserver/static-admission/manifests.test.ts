import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { startApiServer } from '../../../../test/support/test-api-server.ts';
import { patch, startWebhook } from '../../../../test/support/webhook-server.ts';
import { featuresOf } from '../../../kube/component-base/features.ts';
import type { Minor } from '../../../lib/kubernetes-version.ts';
import { readAdmissionFlags } from '../admission-plugins/flags.ts';
import { defaultOnPlugins } from '../admission-plugins/names.ts';

const apiVersion = 'admissionregistration.k8s.io/v1';
const rules = (resource: string) => [
  { apiGroups: ['*'], apiVersions: ['*'], operations: ['CREATE'], resources: [resource] },
];
const POLICIES = `/apis/${apiVersion}/validatingadmissionpolicies`;
const MAPS = '/api/v1/namespaces/default/configmaps';

const policy = (name: string, expression: string, more = {}) => ({
  apiVersion,
  kind: 'ValidatingAdmissionPolicy',
  metadata: { name },
  spec: { matchConstraints: { resourceRules: rules('*') }, validations: [{ expression }], ...more },
});
const binding = (policyName: string) => ({
  apiVersion,
  kind: 'ValidatingAdmissionPolicyBinding',
  metadata: { name: 'b.static.k8s.io' },
  spec: { policyName, validationActions: ['Deny'] },
});
const denying = (name: string) => [
  policy('p.static.k8s.io', `object.metadata.name != '${name}'`),
  binding('p.static.k8s.io'),
];

async function start(plugin: string, objects: readonly object[], minor: Minor = 37, more = {}) {
  const root = mkdtempSync(join(tmpdir(), 'skiff-static-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const [staticManifestsDir, file] = [join(root, 'manifests'), join(root, 'config.json')];
  mkdirSync(staticManifestsDir);
  const write = (all: readonly object[]) =>
    writeFileSync(join(staticManifestsDir, 'a.yaml'), all.map((one) => JSON.stringify(one)).join('\n---\n'));
  write(objects);
  const of = (kind: string) => ({ apiVersion: 'apiserver.config.k8s.io/v1', kind });
  const kind = plugin.endsWith('Webhook') ? 'WebhookAdmissionConfiguration' : `${plugin}Configuration`;
  const plugins = [{ name: plugin, configuration: { ...of(kind), staticManifestsDir, ...more } }];
  writeFileSync(file, JSON.stringify({ ...of('AdmissionConfiguration'), plugins }));
  const admission = readAdmissionFlags({ admissionControlConfigFile: file }, defaultOnPlugins);
  const server = await startApiServer({ settings: { admission, features: featuresOf(new Set(), minor) } });
  onTestFinished(() => server[Symbol.asyncDispose]());
  const create = async (name: string) =>
    (await server.ask('POST', `${MAPS}?dryRun=All`, { metadata: { name } })).status;
  return { server, write, create };
}

test('a policy from a file applies, also to the policies of the API, whose names cannot look static', async () => {
  const { server, create } = await start('ValidatingAdmissionPolicy', [
    { apiVersion: 'v1', kind: 'List', items: denying('bad') },
  ]);
  expect([await create('bad'), await create('good')]).toEqual([422, 201]);
  expect((await server.ask('POST', POLICIES, policy('bad', 'true'))).body.message).toContain('p.static.k8s.io');
  expect((await server.ask('POST', POLICIES, policy('a.static.k8s.io', 'true'))).body.message).toContain(
    'are reserved',
  );
  expect((await server.ask('POST', POLICIES, policy('good', 'true'))).status).toBe(201);
});

test('a changed file is loaded, unless it is invalid', async () => {
  const { write, create } = await start('ValidatingAdmissionPolicy', denying('one'));
  write(denying('two'));
  await expect.poll(() => create('two'), { timeout: 10_000 }).toBe(422);
  expect(await create('one')).toBe(201);
  write([binding('p.static.k8s.io')]);
  await new Promise((resolve) => setTimeout(resolve, 200));
  expect(await create('two')).toBe(422);
});

test.each([
  [[policy('p', 'true')], 'must end with ".static.k8s.io"'],
  [[policy('p.static.k8s.io', 'true &&')], 'compilation failed'],
  [[policy('p.static.k8s.io', 'true', { paramKind: { apiVersion: 'v1', kind: 'A' } })], 'spec.paramKind: Forbidden'],
  [[policy('p.static.k8s.io', 'true', { validation: [] })], 'unknown field "spec.validation"'],
  [[binding('other.static.k8s.io')], 'must name a policy in the same directory'],
  [[...denying('a'), ...denying('b')], 'Duplicate value'],
  [[{ apiVersion: 'v1', kind: 'Pod' }], 'every object must be a ValidatingAdmissionPolicy or'],
])('the server does not start with an invalid manifest: %#', async (objects, message) => {
  await expect(start('ValidatingAdmissionPolicy', objects)).rejects.toThrow(new RegExp(`a\\.yaml: .*${message}`));
});

test('the server does not start with manifests before 1.37', async () => {
  await expect(start('ValidatingAdmissionPolicy', denying('a'), 36)).rejects.toThrow('needs Kubernetes 1.37');
});

test.each([
  [undefined, ['/m.static.k8s.io', '/a', '/z']],
  ['StaticLast', ['/a', '/z', '/m.static.k8s.io']],
  ['ByName', ['/a', '/m.static.k8s.io', '/z']],
])('staticOrder %s orders mutating webhooks', async (staticOrder, paths) => {
  const hook = await startWebhook(() => patch());
  onTestFinished(() => hook.close());
  const configuration = (name: string) => ({
    apiVersion,
    kind: 'MutatingWebhookConfiguration',
    metadata: { name },
    webhooks: [
      {
        name: 'a.example.com',
        clientConfig: { url: `${hook.url}/${name}`, caBundle: hook.caBundle },
        rules: rules('configmaps'),
        namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': 'default' } },
        sideEffects: 'None',
        admissionReviewVersions: ['v1'],
      },
    ],
  });
  const { server, create } = await start('MutatingAdmissionWebhook', [configuration('m.static.k8s.io')], 38, {
    staticOrder,
  });
  for (const name of ['a', 'z'])
    await server.done('POST', `/apis/${apiVersion}/mutatingwebhookconfigurations`, configuration(name));
  expect(await create('one')).toBe(201);
  expect(hook.asked.map(({ path }) => path)).toEqual(paths);
});
