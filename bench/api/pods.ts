import { model } from '../../src/kube/api/model.ts';
import {
  decodeProtoMessage,
  encodeProtoEnvelope,
  encodeProtoMessage,
  openProto,
} from '../../src/kube/schema/protobuf/protobuf.ts';
import { appOf, conditionsOf, metadataOf, NAMESPACE, nameOf, type Subject } from './subject.ts';

const schema = model.type('core/v1.Pod');
const type = { apiVersion: 'v1', kind: 'Pod' };
const containerNames = ['application', 'sidecar'];

const imageOf = (name: string, i: number): string => `registry.example.com/${appOf(i)}/${name}:v1.${i}`;

/** Variable names differ by application and one by pod, so managedFields differ too. */
const container = (name: string, i: number) => ({
  name,
  image: imageOf(name, i),
  args: [`--instance=${i}`, '--log-level=info'],
  ports: [{ name: name.slice(0, 4), containerPort: 8000 + name.length + (i % 100) }],
  env: Array.from({ length: 10 }, (_, n) => ({
    name: n === 0 ? `INSTANCE_${i}` : `${appOf(i).toUpperCase().replace('-', '_')}_SETTING_${n}`,
    value: `value ${i * 10 + n} of setting ${n} in container ${name}`,
  })),
  resources: { requests: { cpu: `${100 + (i % 400)}m`, memory: '100Mi' }, limits: { memory: `${200 + (i % 800)}Mi` } },
  readinessProbe: { httpGet: { path: '/healthz', port: name.slice(0, 4) } },
});

/** Pods of two containers, in protobuf. They name a scheduler that does not run. */
export const pods: Subject = {
  title: 'Pods',
  collection: `/api/v1/namespaces/${NAMESPACE}/pods`,
  mediaType: 'application/vnd.kubernetes.protobuf',
  statusPatchType: 'application/strategic-merge-patch+json',
  deleteOptions: encodeProtoEnvelope({ apiVersion: 'v1', kind: 'DeleteOptions' }, Buffer.alloc(0)),
  object: (i) => ({
    metadata: metadataOf(i),
    spec: { schedulerName: 'nobody', containers: containerNames.map((name) => container(name, i)) },
  }),
  statusPatch: (i) => ({
    status: {
      phase: 'Running',
      conditions: conditionsOf(i, ['Initialized', 'Ready']),
      podIP: `10.${i >> 16}.${(i >> 8) & 255}.${i & 255}`,
    },
  }),
  // A controller that owns a few fields.
  applyConfiguration: (i) => ({
    ...type,
    metadata: { name: nameOf(i), labels: { release: `r-${i}` }, annotations: { 'example.com/applied': `${i}` } },
  }),
  encode: (object) => encodeProtoEnvelope(type, encodeProtoMessage(schema, object)),
  decode: (response) => decodeProtoMessage(schema, openProto(response).raw),
  readEvent(bytes) {
    const length = bytes.length < 4 ? Number.POSITIVE_INFINITY : 4 + bytes.readUInt32BE();
    if (bytes.length < length) return 0;
    // The object's envelope is the last field of the event.
    pods.decode(bytes.subarray(bytes.indexOf('k8s\0', 4), length));
    return length;
  },
};
