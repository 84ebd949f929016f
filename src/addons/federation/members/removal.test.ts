import { expect, test } from 'vitest';
import { parseTemplateKey, TEMPLATE_UID_ANNOTATION } from '../api/names.ts';
import { copyOf } from './copies.ts';
import { type Removal, removalStep } from './removal.ts';

function step(key: string, content: object, removal: Removal) {
  const { group, kind } = parseTemplateKey(key);
  const annotations = { [TEMPLATE_UID_ANNOTATION]: 'new' };
  const metadata = { name: 'x', uid: '1', resourceVersion: '1', creationTimestamp: '', annotations };
  const type = { group, kind, version: 'v1', resource: '', namespaced: true };
  return removalStep(key, copyOf(type, { apiVersion: 'v1', kind, metadata, ...content }, 'hub'), removal);
}

const withClaims = { replicas: 1, volumeClaimTemplates: [{}] };
const deletesClaims = { ...withClaims, persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Delete' } };
const move = { action: 'Move' } as const;

test.for<[string, object, Removal, string | undefined]>([
  ['/PersistentVolumeClaim', {}, { action: 'Delete', templateUid: 'new' }, 'Background'],
  ['/PersistentVolumeClaim', {}, { action: 'Delete', templateUid: 'old' }, undefined],
  ['/PersistentVolumeClaim', {}, { action: 'Delete', preserve: true }, 'release'],
  ['/PersistentVolumeClaim', {}, { action: 'Withdraw' }, undefined],
  ['/Namespace', {}, { action: 'Delete' }, undefined],
  ['apps/Deployment', { spec: { replicas: 1 } }, move, 'Background'],
  ['apps/StatefulSet', { spec: withClaims }, move, undefined],
  ['apps/StatefulSet', { spec: withClaims }, { ...move, moveVolumes: true }, 'Background'],
  ['apps/StatefulSet', { spec: deletesClaims }, { ...move, moveVolumes: true }, 'stop'],
  ['batch/CronJob', { status: { active: [{}] } }, move, 'Orphan'],
  ['example.test/Rollout', { spec: { replicas: 1 } }, move, 'stop'],
  ['example.test/Database', { spec: { replicas: 1, storage: {} } }, move, undefined],
  ['example.test/Bucket', {}, { action: 'Withdraw' }, undefined],
])('for a copy of %s %j, the removal %j selects the step %s', ([key, content, removal, expected]) => {
  expect(step(key, content, removal)).toBe(expected);
});
