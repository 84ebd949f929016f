import { expect, test } from 'vitest';
import { metricsText, Registry } from '../../src/lib/metrics.ts';
import { startApiServer } from '../support/test-api-server.ts';

const service = { namespace: 'default', name: 'missing', port: 443 };
const rule = { apiGroups: ['gone.test'], apiVersions: ['*'], resources: ['*'], operations: ['CREATE'] };
const webhook = (name: string) => ({
  webhooks: [
    {
      name,
      rules: [rule],
      clientConfig: { service },
      failurePolicy: 'Ignore',
      sideEffects: 'None',
      admissionReviewVersions: ['v1'],
    },
  ],
});
const admission = '/apis/admissionregistration.k8s.io/v1';
const flowControl = '/apis/flowcontrol.apiserver.k8s.io/v1';
const things = '/apis/gone.test/v1/gonethings';

const objects: readonly (readonly [path: string, name: string, body: object])[] = [
  [
    '/apis/apiextensions.k8s.io/v1/customresourcedefinitions',
    'gonethings.gone.test',
    {
      spec: {
        group: 'gone.test',
        scope: 'Cluster',
        names: { plural: 'gonethings', kind: 'Thing' },
        versions: [{ name: 'v1', served: true, storage: true, schema: { openAPIV3Schema: { type: 'object' } } }],
      },
    },
  ],
  [`${admission}/mutatingwebhookconfigurations`, 'gone', webhook('mutating.gone.test')],
  [`${admission}/validatingwebhookconfigurations`, 'gone', webhook('validating.gone.test')],
  [
    `${admission}/validatingadmissionpolicies`,
    'gone',
    { spec: { matchConstraints: { resourceRules: [rule] }, validations: [{ expression: 'true' }] } },
  ],
  [
    `${admission}/validatingadmissionpolicybindings`,
    'gone',
    { spec: { policyName: 'gone', validationActions: ['Deny'] } },
  ],
  [
    `${flowControl}/prioritylevelconfigurations`,
    'gone-level',
    { spec: { type: 'Limited', limited: { limitResponse: { type: 'Reject' } } } },
  ],
  [
    `${flowControl}/flowschemas`,
    'gone-schema',
    {
      spec: {
        priorityLevelConfiguration: { name: 'gone-level' },
        rules: [
          {
            subjects: [{ kind: 'User', user: { name: 'user' } }],
            nonResourceRules: [{ verbs: ['*'], nonResourceURLs: ['*'] }],
          },
        ],
      },
    },
  ],
  [
    '/apis/apiregistration.k8s.io/v1/apiservices',
    'v1.api.gone.test',
    { spec: { group: 'api.gone.test', version: 'v1', groupPriorityMinimum: 1, versionPriority: 1, service } },
  ],
];

test('/metrics forgets deleted objects, and counts them again when they return', async () => {
  const registry = new Registry();
  const tokens = 'admin,admin,1,system:masters\nuser,user,2';
  await using api = await startApiServer({ tokens, settings: { registry, seats: 600 } });
  const admin = { authorization: 'Bearer admin' };
  const traces = async () =>
    String(await api.done('GET', '/metrics', undefined, admin))
      .split('\n')
      .filter((line) => line.includes('gone'));

  for (let round = 0; round < 2; round++) {
    for (const [path, name, body] of objects) await api.done('POST', path, { metadata: { name }, ...body }, admin);
    await expect.poll(async () => (await api.ask('GET', things, undefined, admin)).status).toBe(200);
    await api.done('POST', things, { apiVersion: 'gone.test/v1', kind: 'Thing', metadata: { name: 'a' } }, admin);
    await new Promise((seen) => api.watch(`${things}?watch=1`, seen, admin));
    await api.done('GET', '/version', undefined, { authorization: 'Bearer user' });
    const counted = [
      /^apiserver_request_total.*"POST".* 1$/,
      /^apiserver_watch_events_total.* 1$/,
      /^etcd_requests_total.*"create".* 1$/,
      /^apiserver_admission_webhook_request_total.*mutating.gone.* 1$/,
      /^apiserver_admission_webhook_request_total.*validating.gone.* 1$/,
      /^apiserver_flowcontrol_dispatched_requests_total.*gone-schema.* 1$/,
      /^aggregator_unavailable_apiservice.*api.gone.* 1$/,
    ];
    await expect.poll(traces).toEqual(expect.arrayContaining(counted.map((line) => expect.stringMatching(line))));

    for (const [path, name] of objects) await api.done('DELETE', `${path}/${name}`, undefined, admin);
    await expect.poll(traces).toEqual([]);
  }
  const families = metricsText(registry).match(/^# TYPE .*/gm);
  expect(families).toEqual([...new Set(families)]);
});
