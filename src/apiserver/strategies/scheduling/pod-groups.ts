import type { Mutable } from '../../../api/machinery/resource.ts';
import type { PodGroup, PodGroupTemplate, Workload } from '../../../api/scheduling/v1alpha2.gen.ts';
import {
  validatePodGroup,
  validatePodGroupStatusUpdate,
  validatePodGroupUpdate,
  validateWorkload,
  validateWorkloadUpdate,
} from '../../validation/cluster/pod-groups.ts';
import { define } from '../shared/define.ts';
import { keepStatus, updateOnlyStatus } from '../shared/spec-and-status.ts';

/** Drops fields of disabled features: topology constraints, shared devices and group preemption. */
function dropDisabledFields(group: Mutable<PodGroup['spec']> | Mutable<PodGroupTemplate>): void {
  delete group.schedulingConstraints;
  delete group.resourceClaims;
  delete group.disruptionMode;
  delete group.priorityClassName;
  delete group.priority;
}

/** https://kubernetes.io/docs/concepts/workloads/workload-api/ */
export const workload = define<Workload>({
  prepareForCreate: ({ spec }) => spec.podGroupTemplates?.forEach(dropDisabledFields),
  prepareForUpdate: ({ spec }) => spec.podGroupTemplates?.forEach(dropDisabledFields),
  validateCreate: validateWorkload,
  validateUpdate: validateWorkloadUpdate,
});

/** https://kubernetes.io/docs/concepts/workloads/podgroup-api/ */
export const podGroup = define<PodGroup>({
  prepareForCreate: (group) => {
    group.status = {};
    dropDisabledFields(group.spec);
  },
  prepareForUpdate: (group, old) => {
    keepStatus(group, old);
    dropDisabledFields(group.spec);
  },
  validateCreate: validatePodGroup,
  validateUpdate: validatePodGroupUpdate,
  subresources: {
    status: {
      prepareForUpdate: (group, old) => {
        updateOnlyStatus(group, old);
        delete group.status.resourceClaimStatuses;
      },
      validateUpdate: validatePodGroupStatusUpdate,
    },
  },
  allowUnconditionalUpdate: false,
});
