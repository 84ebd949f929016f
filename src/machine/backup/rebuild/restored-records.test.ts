import { expect, test } from 'vitest';
import { NODE_ANNOTATION, PROVISIONER } from '../../../kube/api/helpers/local-path-orders.ts';
import {
  COPIED_TO_ANNOTATION,
  HOLD_ANNOTATION,
  HOLD_FOR_REPLICAS,
  HOLD_FOR_RESTORE,
  MOVED_FROM_ANNOTATION,
  WAIT_ANNOTATION,
} from '../../../kube/api/helpers/local-volumes.ts';
import { restoredVolume } from './restored-records.ts';

const name = 'pvc-00000000-0000-0000-0000-000000000001';
const own = { 'pv.kubernetes.io/provisioned-by': PROVISIONER, [NODE_ANNOTATION]: 'one' };
const unfinished = { [HOLD_ANNOTATION]: 'being moved', [COPIED_TO_ANNOTATION]: 'b', [MOVED_FROM_ANNOTATION]: 'b' };
const spec = { claimRef: { namespace: 'shop', name: 'data-db-1' }, local: { path: `/volumes/${name}` } };
const value = Buffer.from(JSON.stringify({ metadata: { name, annotations: { ...own, ...unfinished } }, spec }));
const waiting = { [HOLD_ANNOTATION]: HOLD_FOR_RESTORE, [WAIT_ANNOTATION]: expect.stringMatching(/^why\. .*kubectl/) };
const beside = (claim: string, ...optedOut: string[]) => ({
  lacking: { restoredClaims: [claim], optedOut, isPartial: true, why: 'why' },
});

test.each([
  ['is still to be sent', { sent: [name] }, { [HOLD_ANNOTATION]: HOLD_FOR_RESTORE }],
  ['is on the only machine', { here: [name], ...beside('shop/other') }, {}],
  ['may have replicas elsewhere', { here: [name], awaitsNodes: true }, { [HOLD_ANNOTATION]: HOLD_FOR_REPLICAS }],
  ['is damaged', { here: [name], missing: { [name]: 'why' } }, waiting],
  ['is a gap beside a restored one', beside('shop/other'), waiting],
  ['is a gap in another namespace', beside('shop2/other'), {}],
  ['opted out', beside('shop/other', name), {}],
  ['opted out, unlike its replica', beside('shop/data-db-0', name), waiting],
])('the hold of a volume that %s', (_, given, expected) => {
  const outcome = { dir: '/volumes', here: [], sent: [], missing: {}, ...given };
  const restored = restoredVolume({ key: `/registry/persistentvolumes/${name}`, value }, outcome);
  expect(JSON.parse(restored.toString()).metadata.annotations).toEqual({ ...own, ...expected });
});
