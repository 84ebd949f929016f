// Kueue's example files, with the nodes and the configuration that their pages assume.

interface Example {
  /** Below site/static/examples, without ".yaml". */
  readonly files: readonly string[];
  /** Of the QueueConfiguration. */
  readonly resources?: object;
  /** The quota of each Workload, in the order of their names. */
  readonly usage: readonly Record<string, string>[];
  /** How many pods must start. */
  readonly started: number;
}

const DRIVER = 'gpu.example.com';

export const nodeGroups = ['tas-group', 'tas-node'].map((name) => ({
  name,
  count: 2,
  capacity: {
    cpu: '32',
    memory: '64Gi',
    'nvidia.com/gpu': '4',
    'nvidia.com/gpucores': '100',
    'nvidia.com/gpumem': '4096',
  },
  labels: {
    'cloud.provider.com/node-group': name,
    'cloud.provider.com/topology-block': 'b1',
    'cloud.provider.com/topology-rack': 'r1',
    'node-type': 'on-demand',
    gpu: 'on',
  },
}));

const slice = (name: string, contents: string) => `
apiVersion: resource.k8s.io/v1
kind: ResourceSlice
metadata: {name: ${name}}
spec: {driver: ${DRIVER}, allNodes: true, pool: {name: gpus, generation: 1, resourceSliceCount: 2}, ${contents}}`;

export const devices = [
  `{apiVersion: resource.k8s.io/v1, kind: DeviceClass, metadata: {name: ${DRIVER}}, spec: {extendedResourceName: example.com/gpu}}`,
  slice('counters', 'sharedCounters: [{name: card, counters: {memory: {value: 80Gi}}}]'),
  slice(
    'devices',
    `devices: [{name: part, allowMultipleAllocations: true, capacity: {${DRIVER}/memory: {value: 20Gi}},
      consumesCounters: [{counterSet: card, counters: {memory: {value: 20Gi}}}]}]`,
  ),
].join('\n---\n');

const memoryFrom = (source: 'counter' | 'capacity') => ({
  deviceClassMappings: [
    { name: 'gpu.memory', deviceClassNames: [DRIVER], sources: [{ [source]: { name: 'memory', driver: DRIVER } }] },
  ],
});
const perGpu = (name: string) => ({
  input: `nvidia.com/${name}`,
  strategy: 'Replace',
  multiplyBy: 'nvidia.com/gpu',
  outputs: { [`nvidia.com/total-${name}`]: '1' },
});
const SINGLE = 'admin/single-clusterqueue-setup';

export const examples: readonly Example[] = [
  { files: ['admin/concurrent-admission-setup', 'admin/shared-quota-sample-job'], usage: [{ cpu: '3' }], started: 1 },
  {
    files: ['admin/shared-quota-setup', 'admin/shared-quota-sample-job'],
    resources: { transformations: [{ input: 'cpu', strategy: 'Retain', outputs: { cpu_credits: 1 } }] },
    usage: [{ cpu: '3', cpu_credits: '3' }],
    started: 1,
  },
  {
    files: [
      'admission-fs/admission-fair-sharing-setup',
      'admission-fs/lq-a-simple-job',
      'admission-fs/lq-b-simple-job',
    ],
    usage: [{ cpu: '3' }, { cpu: '3' }],
    started: 2,
  },
  {
    files: ['dra/sample-dra-queues', 'dra/sample-dra-rct-job', 'dra/sample-dra-extended-resource-job'],
    usage: [{ 'example.com/gpu': '1' }, { 'example.com/gpu': '1' }],
    started: 2,
  },
  {
    files: ['dra/sample-dra-counter-queues', 'dra/sample-dra-counter-job'],
    resources: memoryFrom('counter'),
    usage: [{ 'gpu.memory': '20Gi' }],
    started: 1,
  },
  {
    files: ['dra/sample-dra-capacity-queues', 'dra/sample-dra-capacity-job'],
    resources: memoryFrom('capacity'),
    usage: [{ 'gpu.memory': '4Gi' }],
    started: 1,
  },
  { files: [SINGLE, 'jobs/sample-job-partial-admission'], usage: [{ cpu: '9' }], started: 20 },
  { files: [SINGLE, 'jobs/sample-scalable-job'], usage: [{ cpu: '300m' }], started: 6 },
  { files: [SINGLE, 'serving-workloads/sample-statefulset'], usage: [{ cpu: '300m' }], started: 3 },
  {
    files: ['serving-workloads/sample-hami'],
    resources: { transformations: ['gpucores', 'gpumem'].map(perGpu) },
    usage: [{ 'nvidia.com/gpu': '2', 'nvidia.com/total-gpucores': '60' }],
    started: 1,
  },
  {
    files: ['multikueue/tas/worker-setup', 'multikueue/dev/sample-tas-job'],
    usage: [{ cpu: '1500m' }, { cpu: '2' }],
    started: 5,
  },
  {
    files: ['tas/sample-queues', 'tas/sample-job-preferred', 'tas/sample-job-required'],
    usage: [{ cpu: '40' }, { cpu: '10' }],
    started: 50,
  },
  { files: ['tas/sample-gpu-queues', 'tas/sample-job-unconstrained'], usage: [{ cpu: '6' }], started: 6 },
];

const NO_MULTIKUEUE = 'MultiKueue is not supported by Skiff';
const NO_SLICES = /podset-slice-[\w-]+ is not supported by Skiff/;

export const refused = {
  'multikueue/multikueue-setup': NO_MULTIKUEUE,
  'multikueue/tas/manager-setup': NO_MULTIKUEUE,
  'provisioning/provisioning-setup': "Kueue's provisioning controller is not supported by Skiff",
  'sample-admission-check': 'no matches for kind "ProvisioningRequestConfig"',
  'jobs/sample-jobset-tas-sliced': NO_SLICES,
  'jobs/sample-jobset-tas-combined': NO_SLICES,
};
