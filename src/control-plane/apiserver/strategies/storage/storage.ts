import { isOnByDefault } from '../../../../kube/api/feature-gates.ts';
import { deprecatedNodeLabel } from '../../../../kube/api/helpers/node-labels.ts';
import type { Mutable } from '../../../../kube/api/machinery/resource.ts';
import type {
  CSIDriver,
  CSINode,
  CSIStorageCapacity,
  StorageClass,
  VolumeAttachment,
  VolumeAttributesClass,
} from '../../../../kube/api/storage/v1.gen.ts';
import { Path } from '../../../../kube/schema/errors/field-error.ts';
import { deepEqual } from '../../../../kube/schema/json/equal.ts';
import type { StrategyContext } from '../../interfaces/strategy.ts';
import {
  validateCsiDriver,
  validateCsiDriverUpdate,
  validateCsiNode,
  validateCsiNodeUpdate,
  validateCsiStorageCapacity,
  validateCsiStorageCapacityUpdate,
  validateStorageClass,
  validateStorageClassUpdate,
  validateVolumeAttachment,
  validateVolumeAttachmentUpdate,
  validateVolumeAttributesClass,
  validateVolumeAttributesClassUpdate,
} from '../../validation/storage/storage.ts';
import { setVolumeSpecDefaults } from '../core/persistent-volume.ts';
import { age, classNameCell, UNSET } from '../shared/cells.ts';
import { define } from '../shared/define.ts';
import { keepStatus, updateOnlyStatus, updateSpec } from '../shared/spec-and-status.ts';

function topologyWarnings({ allowedTopologies }: StorageClass): readonly string[] {
  const found: string[] = [];
  for (const [i, { matchLabelExpressions }] of (allowedTopologies ?? []).entries()) {
    for (const [j, { key }] of (matchLabelExpressions ?? []).entries()) {
      const old = deprecatedNodeLabel(key);
      const at = Path.of('allowedTopologies').index(i).child('matchLabelExpressions').index(j).child('key');
      if (old) found.push(`${at}: ${old}`);
    }
  }
  return found;
}

function nodeTopologyWarnings({ nodeTopology }: CSIStorageCapacity): readonly string[] {
  const found: string[] = [];
  const at = Path.of('nodeTopology');
  for (const [i, { key }] of (nodeTopology?.matchExpressions ?? []).entries()) {
    const old = deprecatedNodeLabel(key);
    if (old) found.push(`${at.child('matchExpressions').index(i).child('key')}: ${key} is ${old}`);
  }
  for (const key of Object.keys(nodeTopology?.matchLabels ?? {})) {
    const old = deprecatedNodeLabel(key);
    if (old) found.push(`${at.child('matchLabels', key)}: ${old}`);
  }
  return found;
}

/** https://kubernetes.io/docs/concepts/storage/storage-classes/ */
export const storageClass = define<StorageClass>({
  validateCreate: validateStorageClass,
  validateUpdate: validateStorageClassUpdate,
  warnings: topologyWarnings,
  setDefaults: (storageClass) => {
    storageClass.reclaimPolicy ??= 'Delete';
    storageClass.volumeBindingMode ??= 'Immediate';
  },
  tableCells: (storageClass, now) => [
    classNameCell(storageClass),
    storageClass.provisioner,
    storageClass.reclaimPolicy ?? 'Delete',
    storageClass.volumeBindingMode ?? 'Immediate',
    storageClass.allowVolumeExpansion ?? false,
    age(storageClass, now),
  ],
});

export const volumeAttributesClass = define<VolumeAttributesClass>({
  validateCreate: validateVolumeAttributesClass,
  validateUpdate: validateVolumeAttributesClassUpdate,
  tableCells: (attributesClass, now) => [
    attributesClass.metadata.name,
    attributesClass.driverName,
    age(attributesClass, now),
  ],
});

const TOKENS_IN_ATTRIBUTES =
  'spec.serviceAccountTokenInSecrets is unset; if supported by this CSI driver, set to true to prevent possible logging of tokens in volume attributes';

function applyGates({ spec }: Mutable<CSIDriver>, { minor }: StrategyContext): void {
  if (!isOnByDefault('VolumeLimitScaling', minor)) delete spec.preventPodSchedulingIfMissing;
}

function setDriverDefaults({ spec }: Mutable<CSIDriver>): void {
  spec.attachRequired ??= true;
  spec.podInfoOnMount ??= false;
  if (!spec.volumeLifecycleModes?.length) spec.volumeLifecycleModes = ['Persistent'];
  spec.storageCapacity ??= false;
  spec.fsGroupPolicy ??= 'ReadWriteOnceWithFSType';
  spec.requiresRepublish ??= false;
  spec.seLinuxMount ??= false;
}

export const csiDriver = define<CSIDriver>({
  validateCreate: validateCsiDriver,
  validateUpdate: validateCsiDriverUpdate,
  prepareForCreate: applyGates,
  prepareForUpdate: (driver, old, context) => {
    applyGates(driver, context);
    updateSpec<CSIDriver>(driver, old);
  },
  allowUnconditionalUpdate: false,
  warnings: ({ spec }, old, minor) => {
    // 1.34 lacks the field that the warning recommends.
    if (minor === 34) return [];
    const silent = !spec.tokenRequests?.length || spec.serviceAccountTokenInSecrets !== undefined;
    return silent || deepEqual(spec.tokenRequests, old?.spec.tokenRequests) ? [] : [TOKENS_IN_ATTRIBUTES];
  },
  setDefaults: setDriverDefaults,
  since: {
    37: {
      setDefaults: (driver) => {
        setDriverDefaults(driver);
        driver.spec.preventPodSchedulingIfMissing ??= false;
      },
    },
  },
  tableCells: (driver, now) => {
    const { spec } = driver;
    return [
      driver.metadata.name,
      spec.attachRequired ?? true,
      spec.podInfoOnMount ?? false,
      spec.storageCapacity ?? false,
      spec.tokenRequests?.length ? spec.tokenRequests.map(({ audience }) => audience).join(',') : UNSET,
      spec.requiresRepublish ?? false,
      (spec.volumeLifecycleModes ?? []).join(',') || '<none>',
      age(driver, now),
    ];
  },
});

export const csiNode = define<CSINode>({
  validateCreate: validateCsiNode,
  validateUpdate: validateCsiNodeUpdate,
  subresources: { status: { prepareForUpdate: updateOnlyStatus<CSINode> } },
  tableCells: (node, now) => [node.metadata.name, node.spec.drivers?.length ?? 0, age(node, now)],
  allowUnconditionalUpdate: false,
});

export const csiStorageCapacity = define<CSIStorageCapacity>({
  validateCreate: validateCsiStorageCapacity,
  validateUpdate: validateCsiStorageCapacityUpdate,
  warnings: nodeTopologyWarnings,
  allowUnconditionalUpdate: false,
});

export const volumeAttachment = define<VolumeAttachment>({
  validateCreate: validateVolumeAttachment,
  validateUpdate: validateVolumeAttachmentUpdate,
  setDefaults: ({ spec }) => {
    const volume = spec.source?.inlineVolumeSpec;
    if (volume) setVolumeSpecDefaults(volume);
  },
  prepareForCreate: (attachment) => {
    attachment.status = { attached: false };
  },
  prepareForUpdate: keepStatus<VolumeAttachment>,
  subresources: {
    status: {
      prepareForUpdate: updateOnlyStatus<VolumeAttachment>,
      validateUpdate: validateVolumeAttachmentUpdate,
    },
  },
  tableCells: (attachment, now) => [
    attachment.metadata.name,
    attachment.spec.attacher,
    attachment.spec.source.persistentVolumeName ?? '',
    attachment.spec.nodeName,
    attachment.status.attached ?? false,
    age(attachment, now),
  ],
  allowUnconditionalUpdate: false,
});
