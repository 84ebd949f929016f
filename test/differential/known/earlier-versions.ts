/** Where Skiff's 1.34 and 1.35 behave as a later Kubernetes does. */

import { deepEqual } from '../../../src/kube/schema/json/equal.ts';
import type { Facts } from '../facts.ts';
import { valueAt } from '../json-paths.ts';
import { errorsLike, isAmbiguous, isBeyondInt32, peerChanges, testsOnlyAbsentFields } from './causes.ts';
import { isWithin, requested } from './requested.ts';
import {
  type Answer,
  type Context,
  type Known,
  keepsSpec,
  owned,
  PRESENT,
  sameGeneration,
  sameManagers,
} from './rule.ts';

/** Whether the fact shows a struct that had members and has lost them, and that a field manager still owns. */
function isEmptied(key: string, { skiff, before }: Context): boolean {
  // An empty rollingUpdate gets a default.
  const struct = key.replace(/(?<=\.rollingUpdate)\.partition$/, '');
  const field = struct.replace('object ', ' .').replace(/\[\d+\]/g, '[]');
  return (
    skiff.get(key) === (struct === key ? '{}' : '0') &&
    before.keys().some((other) => other.startsWith(`${struct}.`)) &&
    skiff
      .keys()
      .some((owned) => /^managedFields/.test(owned) && `${owned.replace(/\.k:\{.*?\}/g, '[]')}.`.includes(`${field}.`))
  );
}

/** Whether each CSINode driver that the peer's errors quote has its stored ID and topology keys. */
function keepsDrivers({ peer, before }: Context): boolean {
  const stored = [...before].flatMap(([key, name]) => {
    const driver = /^(object spec\.drivers\[\d+\])\.name$/.exec(key)?.[1];
    const keys = [...before].flatMap(([fact, value]) => (fact.startsWith(`${driver}.topologyKeys[`) ? value : []));
    return driver ? `"Name":${name},"NodeID":${before.get(`${driver}.nodeID`)},"TopologyKeys":[${keys}]` : [];
  });
  const quoted = peer.get('message spec.drivers')?.match(/"Name":.*?(?=,"Allocatable")/g) ?? [];
  return quoted.length > 0 && quoted.every((driver) => stored.includes(driver.replace(/null$/, '[]')));
}

/** Undefined if the request empties neither the default backend nor its Service. */
function errorsOfEmptiedBackend({ request, before }: Context): Answer | undefined {
  const empties = (field: string) =>
    requested(request).get(field) === '{}' && before.keys().some((key) => key.startsWith(`${field}.`));
  if (empties('object spec.defaultBackend'))
    return {
      'error spec.defaultBackend': 'Invalid',
      'message spec.defaultBackend': 'Invalid value: "": resource or service backend is required',
    };
  if (!empties('object spec.defaultBackend.service')) return undefined;
  return {
    'error spec.defaultBackend': 'Required',
    'message spec.defaultBackend': 'Required value: port name or number is required',
    'error spec.defaultBackend.service.name': 'Required',
    'message spec.defaultBackend.service.name': 'Required value',
  };
}

const AMBIGUOUS = /must not (have leading 0s|(be|have) an IPv4-mapped|have bits set beyond)/;
const EMPTY_DRIVER = /^\S*(driver|attacher|drivers\[\d+\]\.name): Invalid value: ""/;
const SUBDOMAIN = /^"[a-z\d]([-a-z\d]*[a-z\d])?(\.[a-z\d]([-a-z\d]*[a-z\d])?)*"$/;

export const inEarlierVersions: readonly Known[] = [
  {
    reason: 'Ambiguous IP addresses and CIDRs are invalid in every version, since they reach the packet filter.',
    removed: 36,
    request: /\b0\d+\.|\.0\d|::ffff:|[\d:]\/\d/i,
    when: ({ skiff }) => errorsLike(skiff, AMBIGUOUS).every(([, message]) => isAmbiguous(message)),
    skiff: new RegExp(`^422 .*${AMBIGUOUS.source}`),
  },
  {
    reason:
      "Kubernetes 1.34 fails to drop a distinctAttribute, and then keeps the claim's other gated fields on update.",
    removed: 35,
    request: /\/resourceclaim.*capacity/,
    when: (context) => context.before.keys().some((key) => key.endsWith('.distinctAttribute')),
    ignores: /^object spec\./,
    peer: /^422 spec: .*DistinctAttribute":".*field is immutable/,
  },
  {
    reason:
      'A status write to a custom resource does not own the metadata that it cannot change. Kubernetes fixed that in 1.36.',
    removed: 36,
    request: /^\S+ \/apis\/differential\S*\/status/,
    facts: [sameManagers(/\.metadata/)],
  },
  {
    reason: 'The managedFields of a dropped image volume name its default pullPolicy.',
    removed: 35,
    request: /image("|","value"):\{|\/image\//,
    when: ({ skiff }) => !skiff.keys().some((key) => /^object .*\.volumes\[\d+\]\.image/.test(key)),
    facts: [
      [/^managedFields .*\.volumes\.k:.*\.image\.(pullPolicy|\.)$/, undefined, owned],
      [/^managedFields .*\.volumes\.k:.*\.image$/, owned, undefined],
    ],
  },
  {
    reason: 'Setting a dropped field of a ResourceSlice leaves its generation.',
    removed: 36,
    request: /^(PUT|PATCH) \S*\/resourceslices/,
    when: (context) =>
      keepsSpec(context) &&
      requested(context.request)
        .keys()
        .some((key) => key.startsWith('object spec.') && !context.peer.has(key)),
    facts: [sameGeneration],
  },
  {
    reason: 'A resize may add only CPU and memory. Kubernetes 1.34 overlooks others in a list that was absent.',
    removed: 35,
    request: /\/resize.*(limits|requests)(\/(?!cpu"|memory")|[^{]{1,12}\{([^}]*,)?"(?!cpu"|memory"))/,
    when: peerChanges(/^object spec\..*\.resources\.(limits|requests)\.(?!cpu$|memory$)/),
    skiff: /^422 spec: Forbidden: only cpu and memory resources/,
  },
  {
    reason: 'The allocatable count of a CSINode can change, as from 1.35.',
    removed: 35,
    request: /\/csinodes/,
    when: keepsDrivers,
    peer: /^422 spec\.drivers: .*field is immutable/,
  },
  {
    reason: 'A Binding clears nominatedNodeName, as from 1.35.',
    removed: 35,
    request: /^GET \S*\/pods\//,
    when: ({ skiff, before }) => skiff.has('object spec.nodeName') && !before.has('object spec.nodeName'),
    facts: [[/^object status\.nominatedNodeName$/, /./, undefined]],
  },
  {
    reason: 'A status apply to a custom resource has no conflict over metadata that it cannot change, as from 1.36.',
    removed: 36,
    request: /^PATCH \/apis\/differential\S*\/status.*apply-patch/,
    ignores: /^object metadata\./,
    peer: /^409 \.metadata\..*conflict with/,
  },
  {
    reason: 'An apply that empties a struct keeps it if another manager owns it. Kubernetes fixed that in 1.36.',
    removed: 36,
    request: /apply-patch/,
    facts: [[/^object /, undefined, (context, fact) => (isEmptied(fact, context) ? /^(\{\}|0)$/ : undefined)]],
  },
  {
    reason:
      'An apply may empty an object of a custom resource. Before 1.36, Kubernetes makes it null and refuses that.',
    removed: 36,
    request: /^PATCH \/apis\/differential.*apply-patch/,
    when: (context) =>
      context.peer
        .keys()
        .every((key) => !key.startsWith('error spec') || isEmptied(key.replace('error', 'object'), context)),
    peer: /^422 .*must be of type object: "null"/,
  },
  {
    reason: 'A JSON patch test without a value matches a null or absent field. kube-apiserver 1.34 panics.',
    removed: 35,
    request: /json-patch.*\{"op":"test",("from":"[^"]*",)?"path":"[^"]*"\}/,
    when: testsOnlyAbsentFields,
    peer: /^599: no response/,
  },
  {
    reason: "A change to a claim's spec is refused without validating the new spec, as in 1.36.",
    removed: 36,
    request: /^(PUT|PATCH) \S*\/resourceclaims\//,
    when: ({ skiff }) => skiff.get('error spec') === 'Invalid',
    peer: /^422 spec\.devices\./,
  },
  {
    reason: 'A device request with both exactly and firstAvailable is refused without validating them, as in 1.36.',
    removed: 36,
    request: /\/resourceclaim/,
    when({ peer, skiff }) {
      const both = errorsLike(skiff, /`firstAvailable` is required, but multiple/);
      return errorsLike(peer, /^\S*\.requests\[\d+\]\.(exactly|firstAvailable)/).every(
        ([field]) => skiff.has(`error ${field}`) || both.some(([request]) => isWithin(field, request)),
      );
    },
    peer: /^422 \S*\.requests\[\d+\]\.(exactly|firstAvailable)/,
  },
  {
    reason: 'A duplicate in a claim or ResourceSlice is reported at the item, not at its key, as in 1.36.',
    removed: 36,
    request: /\/resource(claim|slice)/,
    peer: /^422 \S*\]\.(name|uid|deviceID|counterSet): Duplicate value/,
    skiff: /^422 \S*\]: Duplicate value/,
  },
  {
    reason: 'An empty driver name is required, and not also invalid, as in 1.36.',
    removed: 36,
    request: /^(POST|PUT|PATCH) /,
    when: ({ peer, skiff }) =>
      errorsLike(peer, EMPTY_DRIVER).every(([field]) => skiff.get(`error ${field}`)?.includes('Required')),
    peer: /^422 \S*(driver|attacher|drivers\[\d+\]\.name): Invalid value: "": a lowercase RFC 1123 subdomain/,
  },
  {
    reason: 'An empty attribute name, or an empty part of one, is invalid and not required, as in 1.36.',
    removed: 36,
    request: /\/resource(claim|slice)/,
    peer: /^422 \S*: Required value: (name required|the \w+ must not be empty)/,
    skiff: /^422 \S*: Invalid value: "": (a fully qualified name|a valid C identifier|the \w+ must not be empty)/,
  },
  {
    reason: 'The format int32 of a CRD applies, as in 1.36.',
    removed: 36,
    request: /\/widgets.*replicas/,
    when: ({ request }) => isBeyondInt32(requested(request).get('object spec.replicas')),
    skiff: /^422 <nil>: .*must be of type integer with format int32 in spec\.replicas$/,
  },
  {
    reason: 'A maxReplicas of 0 is missing, as in 1.36.',
    removed: 36,
    request: /\/horizontalpodautoscalers/,
    when: ({ peer }) => !!peer.get('message spec.maxReplicas')?.includes('value: 0: must be greater than 0'),
    skiff: /^422 spec\.maxReplicas: Required value/,
  },
  {
    reason: 'A change to a StorageClass is invalid, not forbidden, as in 1.36.',
    removed: 36,
    request: /\/storageclasses\//,
    when: ({ peer, skiff }) =>
      peer
        .entries()
        .every(([key, text]) => !text.includes('updates to') || skiff.get(key)?.includes('field is immutable')),
    peer: /^422 (provisioner|parameters|reclaimPolicy): Forbidden: updates to/,
    skiff: /^422 (provisioner|parameters|reclaimPolicy): Invalid value: .*field is immutable/,
  },
  {
    reason: 'An empty handler of a RuntimeClass is missing, as in 1.36.',
    removed: 36,
    request: /\/runtimeclasses/,
    peer: /^422 handler: Invalid value: "": a lowercase/,
    skiff: /^422 handler: Required value/,
  },
  {
    reason: 'The path of a toleration in a RuntimeClass has "tolerations" once, as in 1.36.',
    removed: 36,
    request: /\/runtimeclasses/,
    facts: [
      [
        /^(error|message) scheduling\.tolerations\[/,
        undefined,
        ({ peer }, fact) => (fact.startsWith('error') ? peer.get(fact.replace('[', '.tolerations[')) : PRESENT),
      ],
      [
        /^(error|message) scheduling\.tolerations\.tolerations\[/,
        ({ skiff }, fact) => (skiff.has(fact.replace('.tolerations', '')) ? PRESENT : undefined),
        undefined,
      ],
    ],
  },
  {
    reason: "A Job's startTime is immutable and not required, as in 1.36.",
    removed: 36,
    request: /\/jobs\/\w+\/status/,
    peer: /^422 status\.startTime: Required value: startTime cannot be removed/,
    skiff: /^422 status\.startTime: Invalid value: .*field is immutable for unsuspended job/,
  },
  {
    reason: "A device's attribute without a value is invalid and not required, as in 1.36.",
    removed: 36,
    request: /\/resourceslices/,
    peer: /^422 .*\]: Required value: exactly one value must be specified/,
    skiff: /^422 .*\]: Invalid value: "": exactly one value must be specified/,
  },
  {
    reason: "An invalid name of a device's attribute or capacity is reported at the map, as in 1.36.",
    removed: 36,
    request: /\/resourceslices/,
    peer: /^422 \S*\.(attributes|capacity)\[.*\]: (Too long|Invalid value: ".*": a (valid C identifier|lowercase RFC))/s,
    skiff: /^422 \S*\.(attributes|capacity): (Too long|Invalid value: ".*": a (valid C identifier|lowercase RFC))/s,
  },
  {
    reason:
      "The names in a VolumeAttachment's spec are also validated when an update tries to change them, as in 1.36.",
    removed: 36,
    request: /^(PUT|PATCH) \S*\/volumeattachments\//,
    when: ({ request, peer, skiff }) =>
      peer.get('error spec') === 'Invalid' &&
      errorsLike(skiff, /^spec\.(attacher|source\.persistentVolumeName): (Too long|Invalid)/).every(([field]) => {
        const name = requested(request).get(`object ${field}`) ?? '';
        const [text, longest] = field === 'spec.attacher' ? [name.toLowerCase(), 63] : [name, 253];
        return name !== '' && (!SUBDOMAIN.test(text) || name.length - 2 > longest);
      }),
    skiff:
      /^422 spec\.(attacher|source\.persistentVolumeName): (Too long|Invalid value: .*(a lowercase RFC|must be no more than))/,
  },
  {
    reason: 'A required struct that an apply has emptied lacks its fields, as in 1.36, and is not missing itself.',
    removed: 36,
    request: /apply-patch.*":\{\}/,
    when: ({ request, peer, skiff }) =>
      peer
        .entries()
        .every(
          ([key, types]) =>
            !key.startsWith('error ') ||
            types === skiff.get(key) ||
            deepEqual(valueAt(request.body, key.slice('error '.length).match(/\w+/g) ?? []), {}),
        ),
    peer: /^422 \S+: Required value/,
    skiff: /^422 \S+: Required value/,
  },
  {
    reason:
      "An Ingress's default backend that an apply has emptied is validated, as in 1.36. Earlier versions remove it.",
    removed: 36,
    request: /\/ingresses\/.*apply-patch/,
    when: (context) => errorsOfEmptiedBackend(context) !== undefined,
    facts: [
      [
        /^(error|message) spec(\.defaultBackend(\.service\.name)?)?$/,
        /^(Invalid|Invalid value: .*(service backend is required|`rules` must be specified))?$/,
        (context, fact) => errorsOfEmptiedBackend(context)?.[fact],
      ],
    ],
  },
  {
    reason: 'A valueFrom that an apply has emptied is invalid, as in 1.36. Earlier versions remove it.',
    removed: 36,
    request: /apply-patch/,
    when: ({ request, skiff, before }) =>
      errorsLike(skiff, /^\S*\.valueFrom: Invalid value: ""/).every(([field]) => {
        const hasSource = (facts: Facts) => facts.keys().some((key) => key.startsWith(`object ${field}.`));
        return hasSource(before) && !hasSource(requested(request));
      }),
    skiff: /^422 \S*\.valueFrom: Invalid value: "": must specify one of/,
  },
  {
    reason: 'Kubernetes 1.34 also keeps the gated fields of an allocation if the claim has a distinctAttribute.',
    removed: 35,
    request: /\/resourceclaims\/\w+\/status/,
    when: ({ peer }) => peer.keys().some((key) => key.endsWith('.distinctAttribute')),
    facts: [[/^object status\.\S*\.(shareID$|consumedCapacity\.)/, PRESENT, undefined]],
  },
];
