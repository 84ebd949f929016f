import { expect, test } from 'vitest';
import { extraKeys } from '../../../kube/component-base/authentication/users.ts';
import { RevokedNodes } from './revoked-nodes.ts';

const revoked = new RevokedNodes();
revoked.replace([{ name: 'closed' }, { name: 'reopened', uid: 'old', serialPrefix: '4ABC' }]);

test.each([
  ['system:node:closed', '4ABC01', true],
  ['system:node:reopened', '1234', true],
  ['system:node:reopened', undefined, true],
  [['other', 'system:node:reopened'], '1234', true],
  ['system:node:reopened', '4ABC01', false],
  ['system:node:other', '1234', false],
])('a certificate for %j with the serial number %s is refused: %s', (CN, serialNumber, isRefused) => {
  expect(revoked.refusesCertificate({ subject: { CN }, serialNumber })).toBe(isRefused);
});

test.each([
  ['system:node:closed', undefined, true],
  ['system:node:reopened', undefined, false],
  ['system:serviceaccount:default:default', 'old', true],
  ['system:serviceaccount:default:default', 'new', false],
  ['system:serviceaccount:default:default', undefined, false],
])('a token of %s, bound to the Node %s, is refused: %s', (name, uid, isRefused) => {
  expect(revoked.refusesOwner({ name, groups: [], ...(uid && { extra: { [extraKeys.nodeUid]: [uid] } }) })).toBe(
    isRefused,
  );
});
