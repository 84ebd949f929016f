import { expect, test } from 'vitest';
import { gateHistory, stages } from './feature-gate-history.ts';
import { defaultGates, readFeatureGates } from './feature-gates.ts';

/** The gates that the settings turn on. */
const on = (...pairs: readonly string[]) =>
  [...readFeatureGates(pairs).gates].filter((gate) => !defaultGates().has(gate));

test('every history is a list of known stages in ascending versions', () => {
  const change = `\\d\\d:(${Object.keys(stages).join('|')}|removed)`;
  const form = new RegExp(`^${change}( ${change})*$`);
  const invalid = Object.entries(gateHistory).filter(
    ([, history]) => !form.test(history) || history !== history.split(' ').sort().join(' '),
  );
  expect(invalid).toEqual([]);
});

test('a graduated gate can be turned on early, but not off later', () => {
  expect(readFeatureGates([], 34).gates.has('EnvFiles')).toBe(false);
  expect(readFeatureGates(['EnvFiles=true'], 34).gates.has('EnvFiles')).toBe(true);
  expect(readFeatureGates(['EnvFiles=false'], 35).gates.has('EnvFiles')).toBe(true);
});

test('the version decides which gates exist, their defaults and their locks', () => {
  expect(() => readFeatureGates(['GenericWorkload=true'], 34)).toThrow('unrecognized feature gate: GenericWorkload');
  expect(readFeatureGates(['GenericWorkload=true'], 35).unsupported).toEqual(['GenericWorkload=true']);
  expect(readFeatureGates(['ImageVolume=false'], 34).unsupported).toEqual([]);
  expect(() => readFeatureGates(['ImageVolume=false'], 36)).toThrow('feature is locked to true');
  expect(readFeatureGates(['MemoryManager=true'], 34).unsupported).toEqual([]);
  expect(() => readFeatureGates(['MemoryManager=true'], 36)).toThrow('unrecognized feature gate');
});

test('knows the gates of 1.37 and 1.38, and accepts the settings that earlier releases did', () => {
  expect(readFeatureGates(['HPAGeneration=true', 'StatefulSetRecreateStrategy=false'], 37).unsupported).toEqual([]);
  expect(readFeatureGates(['ServiceAccountTokenMLDSA=true', 'H2CContainerProbe=true'], 38).unsupported).toEqual([]);
  const released = ['InPlacePodVerticalScaling=true', 'WatchList=false', 'GenericWorkload=true', 'GangScheduling=true'];
  expect(readFeatureGates(released, 38).unsupported).toEqual(['WatchList=false']);
});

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

test('a gate that Kubernetes turns on only with --min-compatibility-version is off, and can be turned on', () => {
  const gate = 'DRANodeAllocatableResources';
  expect(readFeatureGates([], 38).gates.has(gate)).toBe(false);
  expect(readFeatureGates([`${gate}=true`], 38).gates.has(gate)).toBe(true);
  expect(readFeatureGates([`${gate}=true`], 37).unsupported).toEqual([`${gate}=true`]);
});
