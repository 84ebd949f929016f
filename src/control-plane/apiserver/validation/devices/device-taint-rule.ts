import type { DeviceTaintRule, DeviceTaintSelector } from '../../../../kube/api/resource/v1.gen.ts';
import { forbiddenIf, invalidIf, maxItems, required } from '../../../../kube/api/validation/constraints.ts';
import { dnsLabel, labelValue, qualifiedName } from '../../../../kube/api/validation/formats.ts';
import {
  define,
  optional,
  orEmpty,
  updateValidator,
  when,
  writeValidator,
} from '../../../../kube/api/validation/rules.ts';
import { conditions } from '../shared/conditions.ts';
import { csiDriverName } from '../storage/volume-sources.ts';
import { deviceTaintEffect, poolName } from './devices.ts';

const isSet = (value: unknown): boolean => value !== undefined;

const notWithAll = define<string, unknown, DeviceTaintSelector>(() =>
  forbiddenIf((_, { all }) => isSet(all), 'may not be set when all is set'),
);

export const validateDeviceTaintRule = writeValidator<DeviceTaintRule>(() => ({
  spec: {
    deviceSelector: {
      driver: [notWithAll, when(isSet, csiDriverName)],
      pool: [notWithAll, when(isSet, poolName)],
      device: [notWithAll, dnsLabel],
      all: invalidIf((all) => !all, 'must not be equal to false'),
    },
    taint: {
      key: orEmpty(qualifiedName),
      value: optional(labelValue),
      // A stored taint may have an effect from a newer version.
      effect: orEmpty(when((effect, _, { old }) => effect !== old?.spec.taint.effect, required(deviceTaintEffect))),
    },
  },
}));

export const validateDeviceTaintRuleStatus = updateValidator<DeviceTaintRule>(() => ({
  status: { conditions: [maxItems(8), conditions] },
}));
