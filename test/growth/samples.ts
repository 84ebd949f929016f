/** Valid objects to grow from. Every address in them is on loopback, and every webhook and policy matches nothing. */
import type { JsonObject } from '../../src/kube/schema/json/json.ts';
import { createCertificateRequest, generateKey } from '../../src/lib/x509/x509.ts';

export const NAMESPACE = 'growth';
/** The name of every sample that may have any name. */
export const NAME = 'sample';

const labels = { app: 'a' };
const selector = { matchLabels: labels };
const podSpec = { containers: [{ name: 'c', image: 'i' }] };
const template = { metadata: { labels }, spec: podSpec };
const jobSpec = { template: { spec: { ...podSpec, restartPolicy: 'Never' } } };
export const claimSpec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
const scaleTargetRef = { apiVersion: 'apps/v1', kind: 'Deployment', name: 'none' };
const roleRef = { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'system:basic-user' };
const rules = [{ apiGroups: [''], resources: ['pods'], verbs: ['get'] }];
const resourceAttributes = { verb: 'list', resource: 'pods', namespace: NAMESPACE };
export const noResource = { apiGroups: ['none'], apiVersions: ['v1'], resources: ['none'], operations: ['CREATE'] };
export const webhook = {
  name: 'w#.example.com',
  clientConfig: { url: 'https://127.0.0.1:1/' },
  sideEffects: 'None',
  admissionReviewVersions: ['v1'],
};
const webhooks = [{ ...webhook, name: 'w.example.com' }];
export const mutation = { patchType: 'ApplyConfiguration', applyConfiguration: { expression: 'Object{}' } };
const request = { devices: { requests: [{ name: 'r', exactly: { deviceClassName: 'c' } }] } };
const csr = createCertificateRequest({ subject: { commonName: 'c', organizations: [] }, ...generateKey() });
const involved = { kind: 'Pod', name: 'p', namespace: NAMESPACE };
const propagation = { spec: { resourceSelectors: [{ apiVersion: 'v1', kind: 'Secret' }], placement: {} } };
const override = { spec: { resourceSelectors: propagation.spec.resourceSelectors, overrideRules: [] } };
const route = { parentRefs: [{ name: 'g' }], hostnames: ['a.example.com'] };
const backendRefs = [{ name: 's', port: 80, weight: 1 }];

const crd = (plural: string, kind: string, properties: JsonObject, more: JsonObject = {}): JsonObject => ({
  metadata: { name: `${plural}.growth.example.com` },
  spec: {
    group: 'growth.example.com',
    scope: 'Namespaced',
    names: { plural, kind },
    versions: [
      { name: 'v1', served: true, storage: true, schema: { openAPIV3Schema: { type: 'object', properties } }, ...more },
    ],
  },
});

const string = { type: 'string' };
const named = { type: 'object', required: ['name'], properties: { name: string, n: { type: 'integer', default: 1 } } };
const listOf = (items: JsonObject, more: JsonObject = {}) => ({ type: 'array', items, ...more });

/** A custom resource with every kind of collection and constraint. */
export const widgets = crd(
  'widgets',
  'Widget',
  {
    spec: {
      type: 'object',
      properties: {
        atomic: listOf(named),
        set: listOf(string, { 'x-kubernetes-list-type': 'set' }),
        keyed: listOf(named, { 'x-kubernetes-list-type': 'map', 'x-kubernetes-list-map-keys': ['name'] }),
        map: { type: 'object', additionalProperties: named },
        pattern: listOf({ type: 'string', pattern: '^[a-z]+[0-9]*$' }),
        format: listOf({ type: 'string', format: 'hostname' }),
        choice: listOf({ type: 'string', anyOf: [{ enum: ['a'] }, { minLength: 1 }] }),
        checked: listOf({ type: 'integer', 'x-kubernetes-validations': [{ rule: 'self >= 0' }] }),
        free: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
      },
    },
  },
  { additionalPrinterColumns: [{ name: 'Set', type: 'string', jsonPath: '.spec.set' }] },
);

/** By kind, or by "group/version/Kind" where kinds share a name. A kind without a sample starts from an empty spec. */
export const samples: Readonly<Record<string, JsonObject>> = {
  Binding: { target: { name: 'node-0' } },
  Event: { involvedObject: involved },
  LimitRange: { spec: { limits: [] } },
  PersistentVolumeClaim: { spec: claimSpec },
  PersistentVolume: {
    spec: { accessModes: ['ReadWriteOnce'], capacity: { storage: '1Gi' }, hostPath: { path: '/x' } },
  },
  Pod: { metadata: { labels }, spec: podSpec },
  PodTemplate: { template },
  ReplicationController: { spec: { selector: labels, template } },
  Service: { spec: { selector: labels, ports: [{ name: 'p', port: 80 }] } },
  APIService: {
    metadata: { name: 'v1.none.example.com' },
    spec: { group: 'none.example.com', version: 'v1', groupPriorityMinimum: 1, versionPriority: 1 },
  },
  ControllerRevision: { revision: 1, data: { list: [{ a: 1 }], map: { a: 'b' } } },
  DaemonSet: { spec: { selector, template } },
  Deployment: { spec: { selector, template } },
  ReplicaSet: { spec: { selector, template } },
  StatefulSet: { spec: { selector, template } },
  'events.k8s.io/v1/Event': {
    regarding: involved,
    eventTime: '2024-01-01T00:00:00.000000Z',
    type: 'Normal',
    action: 'a',
    reason: 'r',
    reportingController: 'example.com/c',
    reportingInstance: 'i',
  },
  TokenReview: { spec: { token: 't' } },
  LocalSubjectAccessReview: { metadata: { name: '' }, spec: { user: 'u', resourceAttributes } },
  SelfSubjectAccessReview: { metadata: { name: '' }, spec: { resourceAttributes } },
  SelfSubjectRulesReview: { spec: { namespace: NAMESPACE } },
  SubjectAccessReview: { metadata: { name: '' }, spec: { user: 'u', resourceAttributes } },
  HorizontalPodAutoscaler: { spec: { scaleTargetRef, maxReplicas: 2 } },
  CronJob: { spec: { schedule: '0 0 1 1 *', jobTemplate: { spec: jobSpec } } },
  Job: { spec: jobSpec },
  CertificateSigningRequest: { spec: { signerName: 'example.com/s', usages: ['client auth'], request: btoa(csr) } },
  IngressClass: { spec: { controller: 'example.com/c' } },
  Ingress: { spec: { defaultBackend: { service: { name: 's', port: { number: 80 } } } } },
  IPAddress: { metadata: { name: '127.0.0.9' }, spec: { parentRef: { resource: 'services', name: 's' } } },
  ServiceCIDR: { spec: { cidrs: ['10.97.0.0/24'] } },
  PodDisruptionBudget: { spec: { selector, minAvailable: 1 } },
  ClusterRoleBinding: { roleRef },
  RoleBinding: { roleRef },
  ClusterRole: { rules },
  Role: { rules },
  CSIStorageCapacity: { storageClassName: 'c' },
  StorageClass: { provisioner: 'example.com/p' },
  VolumeAttachment: { spec: { attacher: 'a', nodeName: 'n', source: { persistentVolumeName: 'v' } } },
  VolumeAttributesClass: { driverName: 'd', parameters: { a: 'b' } },
  MutatingAdmissionPolicy: {
    spec: { matchConstraints: { resourceRules: [noResource] }, mutations: [mutation], reinvocationPolicy: 'Never' },
  },
  MutatingAdmissionPolicyBinding: { spec: { policyName: 'none' } },
  MutatingWebhookConfiguration: { webhooks },
  ValidatingAdmissionPolicy: {
    spec: { matchConstraints: { resourceRules: [noResource] }, validations: [{ expression: 'true' }] },
  },
  ValidatingAdmissionPolicyBinding: { spec: { policyName: 'none', validationActions: ['Deny'] } },
  ValidatingWebhookConfiguration: { webhooks },
  CustomResourceDefinition: crd('gadgets', 'Gadget', { spec: { type: 'object' } }),
  PodGroup: { spec: { schedulingPolicy: { basic: {} } } },
  'scheduling.k8s.io/v1alpha2/Workload': {
    spec: { podGroupTemplates: [{ name: 't', schedulingPolicy: { basic: {} } }] },
  },
  RuntimeClass: { handler: 'h' },
  EndpointSlice: { addressType: 'IPv4' },
  ResourceClaim: { spec: request },
  ResourceClaimTemplate: { spec: { spec: request } },
  ResourceSlice: { spec: { driver: 'd.example.com', allNodes: true, pool: { name: 'p', resourceSliceCount: 1 } } },
  FlowSchema: { spec: { priorityLevelConfiguration: { name: 'workload-low' } } },
  PriorityLevelConfiguration: { spec: { type: 'Limited', limited: { limitResponse: { type: 'Queue', queuing: {} } } } },
  StorageVersionMigration: { spec: { resource: { group: 'none.example.com', resource: 'none' } } },

  Widget: { spec: { free: { list: [{ a: 1 }], map: { a: 'b' }, text: 'a' } } },
  PropagationPolicy: propagation,
  ClusterPropagationPolicy: propagation,
  OverridePolicy: override,
  ClusterOverridePolicy: override,
  ClusterProfile: { spec: { clusterManager: { name: 'm' } } },
  ServiceImport: { spec: { type: 'ClusterSetIP', ports: [{ port: 80 }] } },
  LocalQueue: { spec: { clusterQueue: 'q' } },
  WorkloadPriorityClass: { value: 1 },
  AdmissionCheck: { spec: { controllerName: 'example.com/c' } },
  Topology: { spec: { levels: [{ nodeLabel: 'example.com/rack' }] } },
  QueueConfiguration: { metadata: { name: 'default' }, spec: {} },
  TemplateDeletion: {
    spec: {
      template: { apiVersion: 'v1', kind: 'ConfigMap', name: 'c', uid: 'u' },
      propagationPolicy: 'Orphan',
      pending: ['m'],
    },
  },
  Workload: { spec: { queueName: 'q', podSets: [{ name: 'main', count: 1, template }] } },
  Batch: { spec: { platforms: ['any'], inputs: 1 } },
  HelmChart: { spec: { chartContent: 'AAAA', serviceAccountName: 'default' } },
  HelmChartConfig: { spec: { serviceAccountName: 'default' } },
  Placement: { spec: { template: { apiVersion: 'v1', kind: 'Secret', resource: 'secrets', name: 's' } } },
  GatewayClass: { spec: { controllerName: 'example.com/c' } },
  Gateway: { spec: { gatewayClassName: 'skiff', listeners: [{ name: 'http', protocol: 'HTTP', port: 80 }] } },
  HTTPRoute: { spec: { ...route, rules: [{ matches: [{ path: { type: 'PathPrefix', value: '/' } }], backendRefs }] } },
  GRPCRoute: { spec: { ...route, rules: [{ matches: [{ method: { service: 's' } }], backendRefs }] } },
  TLSRoute: { spec: { ...route, rules: [{ backendRefs }] } },
  ReferenceGrant: { spec: { from: [{ group: '', kind: 'K', namespace: 'n' }], to: [{ group: '', kind: 'Service' }] } },
};
