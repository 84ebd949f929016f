import { expect, test } from 'vitest';
import { readFeatureGates } from './feature-gates.ts';

const on = (...pairs: readonly string[]) => [...readFeatureGates(pairs).gates];

test('gates are off by default, and the last setting wins', () => {
  expect(on()).toEqual([]);
  expect(on('GenericWorkload=true', 'kube:GangScheduling=T')).toEqual(['GenericWorkload', 'GangScheduling']);
  expect(on('GenericWorkload=true', 'GenericWorkload=false')).toEqual([]);
});

test('AllAlpha and AllBeta apply to gates that are not set explicitly', () => {
  expect(on('AllAlpha=true').sort()).toEqual(['GangScheduling', 'GenericWorkload']);
  expect(on('AllAlpha=true', 'GangScheduling=false')).toEqual(['GenericWorkload']);
  expect(on('AllBeta=true')).toEqual(['MaxUnavailableStatefulSet', 'StorageVersionMigrator']);
});

test('reports only the settings that Skiff cannot honor', () => {
  const pairs = ['SidecarContainers=true', 'WatchList=true', 'SELinuxMount=false', 'EnvFiles=false', 'MemoryQoS=true'];
  expect(readFeatureGates(pairs).unsupported).toEqual(['EnvFiles=false', 'MemoryQoS=true']);
});

test.each([
  ['Gangs=true', 'unrecognized feature gate: Gangs'],
  ['GenericWorkload', 'missing bool value for GenericWorkload'],
  [
    'GenericWorkload=yes',
    'invalid value of GenericWorkload=yes, err: strconv.ParseBool: parsing "yes": invalid syntax',
  ],
  ['SidecarContainers=false', 'cannot set feature gate SidecarContainers to false, feature is locked to true'],
  ['GangScheduling=true', 'GangScheduling is enabled, but depends on features that are disabled: [GenericWorkload]'],
])('%s is refused as Kubernetes refuses it', (pair, message) => {
  expect(() => readFeatureGates([pair])).toThrow(expect.objectContaining({ message }));
});
