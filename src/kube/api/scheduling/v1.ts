import type { GroupVersionData } from '../../schema/model.ts';

export const schedulingV1: GroupVersionData = {
  group: 'scheduling.k8s.io',
  version: 'v1',
  package: 'k8s.io.api.scheduling.v1',
  resources: [
    {
      resource: 'priorityclasses',
      singular: 'priorityclass',
      kind: 'PriorityClass',
      namespaced: false,
      verbs: ['create', 'delete', 'deletecollection', 'get', 'list', 'patch', 'update', 'watch'],
      shortNames: ['pc'],
      columns: [
        ['Name', 'string', 'name', 0],
        ['Value', 'integer', '', 0],
        ['Global-Default', 'boolean', '', 0],
        ['Age', 'string', '', 0],
        ['PreemptionPolicy', 'string', '', 0],
      ],
    },
  ],
  types: {
    PriorityClass: {
      fields: {
        metadata: { tag: 1, type: 'meta/v1.ObjectMeta', always: true },
        value: { tag: 2, type: 'int32', always: true, before: [[36, { required: true }]] },
        globalDefault: { tag: 3, type: 'bool' },
        description: { tag: 4, type: 'string' },
        preemptionPolicy: { tag: 5, type: 'string', pointer: true, enum: ['Never', 'PreemptLowerPriority'] },
      },
    },
    PriorityClassList: {
      fields: {
        metadata: { tag: 1, type: 'meta/v1.ListMeta', always: true },
        items: { tag: 2, list: 'PriorityClass', required: true, always: true },
      },
    },
    WorkloadPodGroupAllDisruptionMode: {
      fields: {},
    },
    WorkloadPodGroupBasicSchedulingPolicy: {
      fields: {},
    },
    WorkloadPodGroupDisruptionMode: {
      unions: [{ fields: { all: 'All', single: 'Single' } }],
      fields: {
        single: { tag: 1, type: 'WorkloadPodGroupSingleDisruptionMode', pointer: true },
        all: { tag: 2, type: 'WorkloadPodGroupAllDisruptionMode', pointer: true },
      },
    },
    WorkloadPodGroupGangSchedulingPolicy: {
      fields: {
        minCount: { tag: 1, type: 'int32', pointer: true },
      },
    },
    WorkloadPodGroupResourceClaim: {
      fields: {
        name: { tag: 1, type: 'string', required: true, always: true },
        resourceClaimName: { tag: 2, type: 'string', pointer: true },
        resourceClaimTemplateName: { tag: 3, type: 'string', pointer: true },
      },
    },
    WorkloadPodGroupSchedulingConstraints: {
      fields: {
        topology: { tag: 1, list: 'WorkloadTopologyConstraint', listType: 'atomic' },
      },
    },
    WorkloadPodGroupSchedulingPolicy: {
      unions: [{ fields: { basic: 'Basic', gang: 'Gang' } }],
      fields: {
        basic: { tag: 1, type: 'WorkloadPodGroupBasicSchedulingPolicy', pointer: true },
        gang: { tag: 2, type: 'WorkloadPodGroupGangSchedulingPolicy', pointer: true },
      },
    },
    WorkloadPodGroupSingleDisruptionMode: {
      fields: {},
    },
    WorkloadTopologyConstraint: {
      fields: {
        key: { tag: 1, type: 'string', required: true, always: true },
      },
    },
  },
};
