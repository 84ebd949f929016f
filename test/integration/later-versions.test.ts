/** What the API server does differently in 1.37 and 1.38. The expected values are those of kube-apiserver. */
import { generateKeyPairSync } from 'node:crypto';
import { afterAll, describe, expect, test } from 'vitest';
import { featuresOf } from '../../src/kube/component-base/features.ts';
import { hasMlDsa } from '../../src/lib/x509/ml-dsa.ts';
import { createCertificateRequest } from '../../src/lib/x509/x509.ts';
import { startApiServer } from '../support/test-api-server.ts';

const MERGE = { 'content-type': 'application/merge-patch+json' };
const STRATEGIC = { 'content-type': 'application/strategic-merge-patch+json' };
const UNSAFE = 'ignoreStoreReadErrorWithClusterBreakingPotential';

const container = (resources: object, name = 'c') => ({ name, image: 'i', resources });
const pod = (spec: object) => ({ metadata: { name: 'p' }, spec: { containers: [container({})], ...spec } });

describe.each([36, 37, 38] as const)('1.%i', async (minor) => {
  const server = await startApiServer({
    settings: { features: featuresOf(new Set(minor >= 38 ? ['CertificateSigningRequestMLDSA'] : []), minor) },
  });
  afterAll(() => server[Symbol.asyncDispose]());
  const { ask, done } = server;
  let count = 0;

  /** The path of a new namespace. */
  async function namespace(account: object = {}) {
    const name = `n${count++}`;
    await done('POST', '/api/v1/namespaces', { metadata: { name } });
    await done('POST', `/api/v1/namespaces/${name}/serviceaccounts`, { metadata: { name: 'default', ...account } });
    return `/api/v1/namespaces/${name}`;
  }
  /** The message of a dry run, or "" if it succeeds. */
  const refusal = async (path: string, body: object): Promise<string> =>
    (await ask('POST', `${path}?dryRun=All`, body)).body.message ?? '';
  const since = (first: number, text: string) => (minor >= first ? expect.stringContaining(text) : '');
  const until = (first: number, text: string) => (minor >= first ? '' : expect.stringContaining(text));

  test('pod-level resources are defaulted after admission, also without a limit, from 1.37', async () => {
    const at = await namespace();
    const limits = [{ type: 'Container', default: { cpu: '2', memory: '1Gi' }, defaultRequest: { cpu: '1' } }];
    await done('POST', `${at}/limitranges`, { metadata: { name: 'l' }, spec: { limits } });
    const { spec } = await done('POST', `${at}/pods`, pod({ resources: { requests: { cpu: '3' } } }));
    const amounts = { cpu: '3', memory: '1Gi' };
    expect(spec.resources).toEqual(minor >= 37 ? { limits: amounts, requests: amounts } : { requests: { cpu: '3' } });
    const omitted = await ask('PATCH', `${at}/pods/p`, { spec: { resources: null } }, MERGE);
    expect(omitted.body.spec?.resources).toEqual(minor >= 37 ? spec.resources : undefined);
  });

  test('pod-level limits bound those of init containers from 1.38', async () => {
    const initContainers = [container({ limits: { cpu: '2' }, requests: { cpu: '1' } }, 'i')];
    expect(
      await refusal(`${await namespace()}/pods`, pod({ initContainers, resources: { limits: { cpu: '1' } } })),
    ).toEqual(
      since(
        38,
        'spec.initContainers[0].resources.limits[cpu]: Invalid value: "2": must be less than or equal to pod limits of 1',
      ),
    );
  });

  if (minor >= 38)
    test('a pod that asks for no network is refused', async () => {
      const pods = `${await namespace()}/pods`;
      expect(await refusal(pods, pod({ podNetwork: 'Isolated' }))).toContain('spec.podNetwork: Forbidden');
      expect((await done('POST', pods, pod({ podNetwork: 'Default' }))).spec).not.toHaveProperty('podNetwork');
    });

  test('OpenAPI requires the spec of a Deployment from 1.37', async () => {
    const { schemas } = (await done('GET', '/openapi/v3/apis/apps/v1')).components;
    expect(schemas['io.k8s.api.apps.v1.Deployment'].required).toEqual(minor >= 37 ? ['spec'] : undefined);
  });

  test("a pod's ML-DSA key needs its gate", async () => {
    const podCertificate = { signerName: 'example.com/a', keyType: 'MLDSA65', credentialBundlePath: 'a' };
    const volumes = [{ name: 'v', projected: { sources: [{ podCertificate }] } }];
    expect(await refusal(`${await namespace()}/pods`, pod({ volumes }))).toEqual(
      since(37, 'Unsupported value: "MLDSA65"'),
    );
  });

  if (minor >= 38)
    test('a value that only this version accepts does not let a resize change volumes', async () => {
      const at = await namespace();
      const spec = { securityContext: { seLinuxChangePolicy: 'MountOption' }, automountServiceAccountToken: false };
      await done('POST', `${at}/pods`, pod({ ...spec, volumes: [{ name: 'v', emptyDir: {} }] }));
      const change = { spec: { volumes: [{ name: 'v', hostPath: { path: '/' } }] } };
      for (const path of ['p/resize', 'p'])
        expect((await ask('PATCH', `${at}/pods/${path}`, change, MERGE)).status).toBe(422);
    });

  test('seLinuxChangePolicy may be MountOption from 1.37', async () => {
    const body = pod({ securityContext: { seLinuxChangePolicy: 'MountOption' } });
    expect(await refusal(`${await namespace()}/pods`, body)).toEqual(until(37, 'Unsupported value'));
  });

  test('a LimitRange leaves alone what a resize does not change from 1.38', async () => {
    const at = await namespace();
    await done('POST', `${at}/pods`, pod({ containers: [container({ requests: { cpu: '1', memory: '1Mi' } })] }));
    const limits = [{ type: 'Container', min: { memory: '1Gi' } }];
    await done('POST', `${at}/limitranges`, { metadata: { name: 'l' }, spec: { limits } });
    const resize = async (requests: object) =>
      (await ask('PATCH', `${at}/pods/p/resize`, { spec: { containers: [container({ requests })] } }, STRATEGIC))
        .status;
    expect([await resize({ cpu: '2' }), await resize({ memory: '2Mi' })]).toEqual([minor >= 38 ? 200 : 403, 403]);
  });

  test('a quota needs the amounts that pod-level resources omit from 1.38', async () => {
    const at = await namespace();
    const hard = { 'limits.memory': '1Gi' };
    await done('POST', `${at}/resourcequotas`, { metadata: { name: 'q' }, spec: { hard } });
    await done('PATCH', `${at}/resourcequotas/q/status`, { status: { hard, used: { 'limits.memory': '0' } } }, MERGE);
    expect(await refusal(`${at}/pods`, pod({ resources: { limits: { cpu: '1' } } }))).toEqual(
      since(38, 'must specify limits.memory for: c'),
    );
  });

  test('mountable secrets include projected ones from 1.38', async () => {
    const at = await namespace({ annotations: { 'kubernetes.io/enforce-mountable-secrets': 'true' } });
    const volumes = [{ name: 'v', projected: { sources: [{ secret: { name: 's' } }] } }];
    expect(await refusal(`${at}/pods`, pod({ volumes }))).toEqual(
      since(38, 'pod references secrets ["s"] which are not allowed'),
    );
  });

  test("a Binding's annotations are validated from 1.37, and it and an Eviction return a resource version from 1.38", async () => {
    const at = await namespace();
    await done('POST', `${at}/pods`, pod({}));
    const binding = (annotations?: object) => ({ metadata: { name: 'p', annotations }, target: { name: 'n' } });
    expect(await refusal(`${at}/pods/p/binding`, binding({ 'kubernetes.io/config.mirror': 'a' }))).toEqual(
      since(37, 'may not add mirror pod annotation'),
    );
    const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name: 'p' } };
    for (const [subresource, body] of Object.entries({ binding: binding(), eviction })) {
      const { metadata } = await done('POST', `${at}/pods/p/${subresource}`, body);
      const { resourceVersion } = (await done('GET', `${at}/pods/p`)).metadata;
      expect(metadata).toEqual(minor >= 38 ? { resourceVersion } : {});
    }
  });

  test('the annotations that name a Workload come as a pair and stay from 1.38', async () => {
    const jobs = `${(await namespace()).replace('/api/', '/apis/batch/')}/jobs`;
    const annotations = { 'scheduling.k8s.io/workload-name': 'w' };
    const spec = { template: { spec: pod({ restartPolicy: 'Never' }).spec } };
    expect(await refusal(jobs, { metadata: { name: 'j', annotations }, spec })).toEqual(
      since(38, 'group-template-name]: Required value'),
    );
    await done('POST', jobs, { metadata: { name: 'j' }, spec });
    expect((await ask('PATCH', `${jobs}/j`, { metadata: { annotations } }, MERGE)).status).toBe(
      minor >= 38 ? 422 : 200,
    );
  });

  const crdRefusal = (schema: object) =>
    refusal('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', {
      metadata: { name: 'as.example.com' },
      spec: {
        group: 'example.com',
        scope: 'Cluster',
        names: { plural: 'as', kind: 'A' },
        versions: [
          { name: 'v1', served: true, storage: true, schema: { openAPIV3Schema: { type: 'object', ...schema } } },
        ],
      },
    });
  const rule = (text: string) => ({ 'x-kubernetes-validations': [{ rule: text }] });

  test('CEL has includes from 1.38', async () => {
    const undeclared = until(38, "undeclared reference to 'includes'");
    expect(await crdRefusal(rule('[1].includes(size(self.kind))'))).toEqual(undeclared);
    const withDefault = (value: string) => ({
      properties: {
        a: { type: 'string', maxLength: 9, default: value, ...rule("[3].includes(size(self)) || self.includes('y')") },
      },
    });
    if (minor < 38) return;
    for (const value of ['xxx', 'y']) expect(await crdRefusal(withDefault(value))).toBe('');
    expect(await crdRefusal(withDefault('yy'))).toContain('failed rule');
  });

  test("a name's length bounds the cost of a rule from 1.37, and a URL's from 1.38", async () => {
    expect(await crdRefusal(rule('self.metadata.name.contains(self.metadata.generateName)'))).toEqual(
      until(37, 'exceeds budget'),
    );
    const a = { type: 'string', maxLength: 99, ...rule("url(self).getHost().matches('a+')") };
    expect(await crdRefusal({ properties: { a } })).toEqual(until(38, 'exceeds budget'));
  });

  test('a default below a minimum is Too short or Too few from 1.38', async () => {
    const properties = {
      a: { type: 'string', minLength: 2, default: 'a' },
      b: { type: 'array', items: { type: 'string' }, minItems: 1, default: [] },
    };
    expect(await crdRefusal({ properties })).toMatch(
      minor >= 38
        ? /Too short: must be at least 2 characters.*Too few: 0: must have at least 1 item/
        : /at least 2 chars long.*at least 1 items/,
    );
  });

  test('a webhook rule for a review gets a warning from 1.37', async () => {
    const rules = [
      {
        apiGroups: ['authentication.k8s.io'],
        apiVersions: ['v1'],
        operations: ['CREATE'],
        resources: ['tokenreviews'],
      },
    ];
    const webhook = {
      name: 'a.example.com',
      clientConfig: { url: 'https://127.0.0.1' },
      sideEffects: 'None',
      admissionReviewVersions: ['v1'],
      rules,
    };
    const path = '/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations?dryRun=All';
    const { warnings } = await ask('POST', path, { metadata: { name: 'w' }, webhooks: [webhook] });
    expect(warnings.join()).toEqual(since(37, 'webhooks[0].rules[0]: tokenreviews.authentication.k8s.io is excluded'));
  });

  test('shard selectors divide a list and a watch from 1.38', async () => {
    const at = await namespace();
    await done('POST', '/api/v1/namespaces/default/configmaps', { metadata: { name: 'sharded' } });
    await done('POST', `${at}/configmaps`, { metadata: { name: 'sharded' } });
    // The FNV-1a hash of "default", and the next number.
    const selector = "shardRange(object.metadata.namespace, '0xebada5168620c5fe', '0xebada5168620c5ff')";
    const path = (text: string) =>
      `/api/v1/configmaps?fieldSelector=metadata.name=sharded&shardSelector=${encodeURIComponent(text)}`;
    const { items, metadata } = await done('GET', path(selector));
    expect([items.length, metadata.shardInfo]).toEqual(minor >= 38 ? [1, { selector }] : [2, undefined]);
    const seen: string[] = [];
    const stop = await server.watch(
      `${path(selector)}&watch=1&resourceVersion=${metadata.resourceVersion}`,
      ({ object }) => seen.push(object.metadata.namespace),
    );
    for (const one of [at, '/api/v1/namespaces/default']) await done('DELETE', `${one}/configmaps/sharded`);
    await expect.poll(() => seen.at(-1)).toBe('default');
    stop();
    expect(seen).toHaveLength(items.length);
    expect((await ask('GET', path("shardRange(object.metadata.name, '0x0', '0x1')"))).status).toBe(
      minor >= 38 ? 400 : 200,
    );
  });

  test('an unsafe delete removes no readable object from 1.37', async () => {
    const maps = `${await namespace()}/configmaps`;
    await done('POST', maps, { metadata: { name: 'm' } });
    const statuses = [];
    for (const path of [`${maps}?`, `${maps}/m?gracePeriodSeconds=0&`, `${maps}/m?`, `${maps}/none?`])
      statuses.push((await ask('DELETE', `${path}${UNSAFE}=true&dryRun=All`)).status);
    expect(statuses).toEqual(minor >= 37 ? [422, 422, 409, 404] : [200, 200, 200, 404]);
  });

  test.runIf(hasMlDsa())(
    'a CertificateSigningRequest may have an ML-DSA key, only to sign, with its gate of 1.38',
    async () => {
      const keys = generateKeyPairSync('ml-dsa-44');
      const request = Buffer.from(
        createCertificateRequest({ ...keys, subject: { commonName: 'a', organizations: [] } }),
      ).toString('base64');
      const withUsage = (usage: string) =>
        refusal('/apis/certificates.k8s.io/v1/certificatesigningrequests', {
          metadata: { name: 'r' },
          spec: { request, signerName: 'example.com/a', usages: [usage] },
        });
      expect(await withUsage('digital signature')).toEqual(until(38, 'algorithm unimplemented'));
      expect(await withUsage('key encipherment')).toContain(
        minor >= 38 ? 'When using ML-DSA keys' : 'algorithm unimplemented',
      );
    },
  );
});
