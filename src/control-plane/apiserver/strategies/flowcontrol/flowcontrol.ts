import type { FlowSchema, PriorityLevelConfiguration } from '../../../../kube/api/flowcontrol/v1.gen.ts';
import { findCondition } from '../../../../kube/api/machinery/conditions.ts';
import {
  validateFlowSchema,
  validateFlowSchemaStatusUpdate,
  validatePriorityLevel,
  validatePriorityLevelStatusUpdate,
} from '../../validation/cluster/flowcontrol.ts';
import { age, NONE } from '../shared/cells.ts';
import { define } from '../shared/define.ts';
import { updateSpec, updateStatusKeepingMetadata } from '../shared/spec-and-status.ts';

/** https://kubernetes.io/docs/concepts/cluster-administration/flow-control/ */
export const flowSchema = define<FlowSchema>({
  validateCreate: validateFlowSchema,
  validateUpdate: validateFlowSchema,
  setDefaults: ({ spec }) => {
    if (!spec.matchingPrecedence) spec.matchingPrecedence = 1000;
  },
  prepareForCreate: (schema) => {
    schema.metadata.generation = 1;
    schema.status = {};
  },
  prepareForUpdate: updateSpec<FlowSchema>,
  subresources: {
    status: {
      prepareForUpdate: updateStatusKeepingMetadata<FlowSchema>,
      validateUpdate: validateFlowSchemaStatusUpdate,
    },
  },
  // By matching precedence. Lists are already sorted by name.
  tableOrder: (a, b) => (a.spec.matchingPrecedence ?? 0) - (b.spec.matchingPrecedence ?? 0),
  tableCells: (schema, now) => [
    schema.metadata.name,
    schema.spec.priorityLevelConfiguration?.name ?? '',
    schema.spec.matchingPrecedence ?? 0,
    schema.spec.distinguisherMethod?.type ?? NONE,
    age(schema, now),
    findCondition(schema.status.conditions, 'Dangling')?.status ?? '?',
  ],
});

export const priorityLevel = define<PriorityLevelConfiguration>({
  validateCreate: (level, context) => validatePriorityLevel(level, undefined, context),
  validateUpdate: validatePriorityLevel,
  setDefaults: ({ spec }) => {
    if (spec.exempt) {
      spec.exempt.nominalConcurrencyShares ??= 0;
      spec.exempt.lendablePercent ??= 0;
    }
    const { limited } = spec;
    if (!limited) return;
    limited.nominalConcurrencyShares ??= 30;
    limited.lendablePercent ??= 0;
    const { queuing } = limited.limitResponse ?? {};
    if (!queuing) return;
    queuing.queues ||= 64;
    queuing.handSize ||= 8;
    queuing.queueLengthLimit ||= 50;
  },
  prepareForCreate: (level) => {
    level.metadata.generation = 1;
    level.status = {};
  },
  prepareForUpdate: updateSpec<PriorityLevelConfiguration>,
  subresources: {
    status: {
      prepareForUpdate: updateStatusKeepingMetadata<PriorityLevelConfiguration>,
      validateUpdate: validatePriorityLevelStatusUpdate,
    },
  },
  tableCells: (level, now) => {
    const { type, limited } = level.spec;
    const queuing = limited?.limitResponse?.queuing;
    return [
      level.metadata.name,
      type,
      limited?.nominalConcurrencyShares ?? NONE,
      queuing?.queues ?? NONE,
      queuing?.handSize ?? NONE,
      queuing?.queueLengthLimit ?? NONE,
      age(level, now),
    ];
  },
});
