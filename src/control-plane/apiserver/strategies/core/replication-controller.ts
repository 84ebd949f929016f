import type { PodTemplate, ReplicationController } from '../../../../kube/api/core/v1.gen.ts';
import { setPodTemplateDefaults } from '../../../../kube/api/defaults/pod-spec-defaults.ts';
import { dns1123LabelProblems } from '../../../../kube/api/machinery/names.ts';
import { Path } from '../../../../kube/schema/errors/field-error.ts';
import { baselineMinor } from '../../../../lib/kubernetes-version.ts';
import { validatePodTemplate } from '../../validation/pods/pod-spec.ts';
import { validateReplicaStatusUpdate, validateReplicationController } from '../../validation/workloads/apps.ts';
import { age, containersCells, labelsCell } from '../shared/cells.ts';
import { defineTemplated, specTemplate, type TemplateSite } from '../shared/define-templated.ts';
import { countsChanges, updateSpec, updateStatus } from '../shared/spec-and-status.ts';
import { dropDisabledTemplateFields } from './disabled-fields.ts';
import { podTemplateWarnings } from './pod-warnings.ts';

/** https://kubernetes.io/docs/concepts/workloads/controllers/replicationcontroller/ */
export const replicationController = defineTemplated<ReplicationController>(specTemplate, {
  setDefaults: ({ metadata, spec }) => {
    const labels = spec.template?.metadata?.labels;
    if (labels) {
      if (Object.keys(spec.selector ?? {}).length === 0) spec.selector = { ...labels };
      if (Object.keys(metadata.labels ?? {}).length === 0) metadata.labels = { ...labels };
    }
    setPodTemplateDefaults(spec.template);
  },
  prepareForCreate: (controller, context) => {
    controller.metadata.generation = 1;
    controller.status = { replicas: 0 };
    dropDisabledTemplateFields(controller.spec.template, undefined, context);
  },
  validateCreate: validateReplicationController,
  prepareForUpdate: (controller, old, context) => {
    dropDisabledTemplateFields(controller.spec.template, old.spec.template, context);
    updateSpec<ReplicationController>(controller, old);
  },
  validateUpdate: validateReplicationController,
  subresources: {
    status: { prepareForUpdate: updateStatus<ReplicationController>, validateUpdate: validateReplicaStatusUpdate },
  },
  warnings: ({ metadata, spec }, old, minor = baselineMinor) => {
    const found: string[] = [];
    const problems = old ? [] : dns1123LabelProblems(metadata.name);
    if (problems.length > 0) {
      const why = 'this is used in Pod names and hostnames, which can result in surprising behavior';
      found.push(`metadata.name: ${why}; a DNS label is recommended: [${problems.join(' ')}]`);
    }
    // Before 1.38, Kubernetes checks the old template here.
    if (!old) found.push(...podTemplateWarnings(spec.template));
    else if (old.metadata.generation !== metadata.generation)
      found.push(...podTemplateWarnings((minor >= 38 ? spec : old.spec).template));
    return found;
  },
  defaultPropagation: 'orphan',
  selectableFields: ({ status }) => ({ 'status.replicas': String(status?.replicas ?? 0) }),
  tableCells: (controller, now) => {
    const { spec, status } = controller;
    return [
      controller.metadata.name,
      spec.replicas ?? 0,
      status.replicas ?? 0,
      status.readyReplicas ?? 0,
      age(controller, now),
      ...containersCells(spec.template?.spec?.containers),
      labelsCell(spec.selector),
    ];
  },
});

const templateSite: TemplateSite<PodTemplate> = {
  path: Path.of('template', 'spec'),
  specOf: ({ template }) => template.spec,
};

export const podTemplate = defineTemplated<PodTemplate>(templateSite, {
  prepareForCreate: (podTemplate, context) => {
    dropDisabledTemplateFields(podTemplate.template, undefined, context);
    countsChanges.prepareForCreate(podTemplate);
  },
  prepareForUpdate: (podTemplate, old, context) => {
    dropDisabledTemplateFields(podTemplate.template, old.template, context);
    countsChanges.prepareForUpdate(podTemplate, old);
  },
  setDefaults: ({ template }) => setPodTemplateDefaults(template),
  validateCreate: validatePodTemplate,
  validateUpdate: validatePodTemplate,
  warnings: ({ metadata, template }, old) =>
    old && old.metadata.generation === metadata.generation ? [] : podTemplateWarnings(template, Path.of('template')),
  tableCells: ({ metadata, template }) => [
    metadata.name,
    ...containersCells(template.spec?.containers),
    labelsCell(template.metadata?.labels),
  ],
});
