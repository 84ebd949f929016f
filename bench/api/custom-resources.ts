import { setTimeout as sleep } from 'node:timers/promises';
import { appOf, conditionsOf, metadataOf, NAMESPACE, type Subject } from './subject.ts';

const GROUP = 'bench.example.com';
const collection = `/apis/${GROUP}/v1/namespaces/${NAMESPACE}/applications`;

const text = { type: 'string' };
const name = { type: 'string', maxLength: 63, pattern: '^[A-Za-z][-_A-Za-z0-9]*$' };
const struct = (properties: object, more: object = {}) => ({ type: 'object', properties, ...more });
const listBy = (key: string, properties: object) => ({
  type: 'array',
  maxItems: 64,
  'x-kubernetes-list-type': 'map',
  'x-kubernetes-list-map-keys': [key],
  items: struct(properties, { required: [key] }),
});

const spec = struct(
  {
    replicas: { type: 'integer', minimum: 0, default: 1 },
    maxReplicas: { type: 'integer', minimum: 1 },
    strategy: { type: 'string', enum: ['Rolling', 'Recreate'], default: 'Rolling' },
    selector: { type: 'object', additionalProperties: text },
    components: listBy('name', {
      name,
      image: text,
      args: { type: 'array', items: text },
      port: { type: 'integer', minimum: 1, maximum: 65535 },
      protocol: { type: 'string', default: 'TCP' },
      settings: listBy('name', { name, value: text }),
    }),
  },
  {
    required: ['maxReplicas', 'components'],
    'x-kubernetes-validations': [
      { rule: 'self.replicas <= self.maxReplicas' },
      { rule: 'self.components.all(c, c.port != 22)' },
    ],
  },
);

const status = struct({
  phase: text,
  readyReplicas: { type: 'integer' },
  conditions: listBy('type', { type: text, status: text, lastTransitionTime: { type: 'string', format: 'date-time' } }),
});

const definition = {
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: `applications.${GROUP}` },
  spec: {
    group: GROUP,
    scope: 'Namespaced',
    names: { plural: 'applications', kind: 'Application' },
    versions: [
      {
        name: 'v1',
        served: true,
        storage: true,
        subresources: { status: {} },
        schema: { openAPIV3Schema: struct({ spec, status }) },
        additionalPrinterColumns: [
          { name: 'Replicas', type: 'integer', jsonPath: '.spec.replicas' },
          { name: 'Ready', type: 'string', jsonPath: '.status.conditions[?(@.type=="Ready")].status' },
          { name: 'Age', type: 'date', jsonPath: '.metadata.creationTimestamp' },
        ],
      },
    ],
  },
};

const application = (i: number, revision: number) => ({
  apiVersion: `${GROUP}/v1`,
  kind: 'Application',
  metadata: metadataOf(i),
  spec: {
    components: ['web', 'worker'].map((component) => ({
      args: [`--instance=${i}`, '--log-level=info'],
      image: `registry.example.com/${appOf(i)}/${component}:v${revision}.${i}`,
      name: component,
      port: 8000 + (i % 100),
      settings: Array.from({ length: 10 }, (_, n) => ({
        name: n === 0 ? `instance-${i}` : `${appOf(i)}-setting-${n}`,
        value: `value ${i * 10 + n} of setting ${n} in component ${component}`,
      })),
    })),
    maxReplicas: 10 + (i % 7),
    selector: { app: appOf(i) },
  },
});

/** An operator's kind, with defaults, keyed lists, patterns, CEL rules and printer columns. Clients use JSON. */
export const customResources: Subject = {
  title: 'Custom resources',
  collection,
  mediaType: 'application/json',
  statusPatchType: 'application/merge-patch+json',
  deleteOptions: Buffer.from('{"kind":"DeleteOptions","apiVersion":"v1"}'),
  async install(admin) {
    await admin.create('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', definition);
    while ((await admin.request('GET', collection)).status !== 200) await sleep(50);
  },
  object: (i) => application(i, 1),
  statusPatch: (i) => ({
    status: { phase: 'Running', readyReplicas: 1, conditions: conditionsOf(i, ['Progressing', 'Ready']) },
  }),
  // A deploy tool that applies the whole manifest with new images.
  applyConfiguration: (i) => application(i, 2),
  encode: (object) => Buffer.from(JSON.stringify(object)),
  decode: (response) => JSON.parse(response.toString()),
  readEvent(bytes) {
    const length = bytes.indexOf('\n') + 1;
    if (length > 0) customResources.decode(bytes.subarray(0, length));
    return length;
  },
};
