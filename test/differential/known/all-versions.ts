/** Differences that are deliberate, or that no server could match. ../differences.md lists those that users can see. */

import { deepEqual } from '../../../src/kube/schema/json/equal.ts';
import type { Facts } from '../facts.ts';
import { deleted, deletedAtOnce, scale, success } from './answers.ts';
import {
  conflictsOverAMap,
  errorsLike,
  formatsOfListDefaults,
  hasZeroedName,
  isZeroed,
  overflowsInt32,
  peerChanges,
  qosClassOf,
  quotedIn,
} from './causes.ts';
import { EMPTY, isWithin, requested, sets, ZERO_TIME } from './requested.ts';
import {
  ANY,
  asBefore,
  type Context,
  type Expected,
  type Known,
  keeps,
  keepsSpec,
  owned,
  ownedField,
  PRESENT,
  REORDERED,
  RESOURCE_VERSION,
  SAME_VERSION,
  sameGeneration,
  sameManagers,
} from './rule.ts';

/** The lists with these facts have the same items on both sides, in any order. */
function reordered(list: RegExp): Pick<Known, 'when' | 'facts'> {
  const itemsOf = (facts: Facts) => {
    const items = Map.groupBy(
      facts.entries().filter(([key]) => list.test(key)),
      ([key]) => key.split(']')[0],
    );
    return [...items.values()]
      .map((item) => item.map(([key, value]) => `${key.replace(/\d+/, '')}=${value}`).join())
      .sort();
  };
  return { when: ({ peer, skiff }) => deepEqual(itemsOf(peer), itemsOf(skiff)), facts: [[list, ANY, ANY]] };
}

const ATOMIC_LISTS = /^object spec\.(limits|devices|sharedCounters)/;
const METRICS = /^object spec\.metrics\[/;
const isUnchanged = keeps(/^(object (?!metadata\.resourceVersion)|managedFields)/);
const isExternalName = (facts: Facts) => facts.get('object spec.type') === '"ExternalName"';

const asRequested: Expected = ({ request }, fact) => requested(request).get(fact);
const finalizersOf = (facts: Facts) =>
  [...facts].flatMap(([fact, name]) => (fact.startsWith('object metadata.finalizers[') ? name : []));
const isForDependents = (finalizer: string) => /^"(orphan|foregroundDeletion)"$/.test(finalizer);
/** A delete with another propagation policy drops these. */
const hasOnlyPolicyFinalizers = ({ before }: Context) =>
  finalizersOf(before).length > 0 && finalizersOf(before).every(isForDependents);
const shuffledFinalizers = reordered(/^object metadata\.finalizers\[/);
/** Skiff's value for a field that the request sets to the zero time. Any other field has the peer's. */
const ifZeroed =
  (value: string | RegExp): Expected =>
  (context, fact) =>
    isZeroed(context, fact) ? value : context.peer.get(fact);

export const inAllVersions: readonly Known[] = [
  {
    reason: 'kube-apiserver echoes a given selfLink or resourceVersion when it stores nothing.',
    request: /"(selfLink|resourceVersion)"|\/selfLink/,
    facts: [
      [/^object metadata\.selfLink$/, asRequested, undefined],
      [
        RESOURCE_VERSION,
        PRESENT,
        ({ request, peer }, fact) =>
          peer.get('code') === '201' && request.path.includes('dryRun=All') ? undefined : peer.get(fact),
      ],
    ],
  },
  {
    reason: 'The rules of a SelfSubjectRulesReview have no defined order.',
    request: /selfsubjectrulesreviews/,
    ...reordered(/^object status\.\w+Rules\[/),
  },
  {
    reason: 'kube-apiserver writes a new resourceVersion for some updates that change nothing visible.',
    request: /^(PUT|PATCH) /,
    when: isUnchanged,
    facts: [[RESOURCE_VERSION, '"new"', SAME_VERSION]],
  },
  {
    reason: 'Field managers are sorted by the second of their write, so their order alone can be a change.',
    request: /^PUT .*"managedFields"|apply-patch/,
    when: (context) => context.before.get(REORDERED) === 'true' && isUnchanged(context),
    facts: [[RESOURCE_VERSION, SAME_VERSION, '"new"']],
  },
  {
    reason: 'A resize may not add resource claims to a container. Kubernetes overlooks them.',
    request: /\/resize.*claims["/]/,
    when: peerChanges(/^object spec\..*\.resources\.claims/),
    skiff: /^422 spec: Forbidden: only cpu and memory resources/,
  },
  {
    reason: 'The time 0001-01-01T00:00:00Z counts as unset everywhere. In Go, that depends on the field.',
    request: /"0001-01-01T00:00:00/,
    when: (context) =>
      errorsLike(context.peer, /^\S*[tT]ime\w*: (Invalid value: null|Forbidden: cannot be set)/).every(
        ([field]) => hasZeroedName(context, field) || context.skiff.has(`error ${field}`),
      ),
    peer: /^422 (\S*[tT]ime\w*: Invalid value: null|\S*metadata\.(creation|deletion)Timestamp: Forbidden: cannot be set|spec\.template: .*Timestamp":null.*field is immutable)/,
    facts: [
      [
        /^object metadata\.generation$/,
        PRESENT,
        (context, fact) => context[keepsSpec(context) ? 'before' : 'peer'].get(fact),
      ],
      [/^object \S*([tT]ime|Timestamp|timeAdded|At|Since)$/, /^(null|"0001-01-01T.*)$/, ifZeroed(/^(null)?$/)],
      [/^object \S*\.timeAdded$/, 'null', ifZeroed(/^"2/)],
      [
        /^object status\.lastPhaseTransitionTime$/,
        'null',
        (context, fact) => context[isZeroed(context, fact) ? 'before' : 'peer'].get(fact),
      ],
      [/^object (status|spec|\S*metadata)$/, undefined, ifZeroed('{}')],
      [
        /^managedFields .*([tT]ime|Timestamp|At|Since)$/,
        ANY,
        (context, fact) => context[hasZeroedName(context, fact) ? 'before' : 'peer'].get(fact),
      ],
      [
        /^managedFields \S+ [\w.]*Time$/,
        PRESENT,
        (context, fact) =>
          hasZeroedName(context, fact) && !context.skiff.has(fact.replace(/.* \./, 'object '))
            ? undefined
            : context.peer.get(fact),
      ],
    ],
  },
  {
    reason:
      'Both refuse an apply of a map in place of a number or string. Kubernetes reports a conflict over it first.',
    request: /apply-patch/,
    when: conflictsOverAMap,
    peer: /^409 .*conflict with/,
    skiff: /^500: .*expected any scalar, got/,
  },
  {
    reason: 'Applying or merging an int32 that overflows is an error. Kubernetes keeps its lowest 32 bits.',
    request: /(apply|strategic-merge)-patch/,
    when: overflowsInt32,
    refusesEarly: true,
    skiff: /^(422 patch|500): .*cannot convert int64 to int32/,
  },
  {
    reason: 'Server-side apply works on the scale of a custom resource. kube-apiserver answers 500.',
    request: /\/widgets\/\w+\/scale.*apply-patch/,
    answer: scale,
    peer: /^500: .*request to convert CR to an invalid group\/version/,
  },
  {
    reason:
      'A Job without labels gets the generated labels of its template. In Kubernetes, not if its name is generated.',
    request: /^POST \S*\/jobs.*"generateName"/,
    when: (context) => !sets(/^object metadata\.(name$|labels\.)/, /^(?!""$)/)(context),
    facts: [
      [
        /^object metadata\.labels\..*(controller-uid|job-name)$/,
        undefined,
        ({ skiff }, fact) => skiff.get(fact.replace(' ', ' spec.template.')),
      ],
    ],
  },
  {
    reason: 'A Binding posted to /bindings has its UID checked, as on pods/binding. Kubernetes drops the UID there.',
    request: /^POST \S*\/bindings.*"uid"/,
    when: (context) =>
      sets(/^object metadata\.uid$/, /^"[^"]/)(context) &&
      requested(context.request).get('object metadata.uid') !== context.before.get('object metadata.uid'),
    skiff: /^409: .*Precondition failed: UID/,
  },
  {
    reason: 'A pod whose runtimeClassName cannot be a name is forbidden. kube-apiserver answers 500.',
    request: /runtimeClassName/,
    when({ request, skiff }) {
      const name = requested(request).get('object spec.runtimeClassName') ?? '';
      return /[/%]|^"\.{0,2}"$/.test(name) && !!skiff.get('message')?.includes(`RuntimeClass ${name} `);
    },
    peer: /^500.*resource name/,
    skiff: /^403: .*RuntimeClass .* not found/,
  },
  {
    reason: 'kube-apiserver shuffles the finalizers of a namespace when a delete adds one.',
    request: /^DELETE \/api\/v1\/namespaces\/\w+[ ?]/,
    ...shuffledFinalizers,
    when(context) {
      const [kept, now] = [context.before, context.skiff].map((facts) =>
        finalizersOf(facts).filter((name) => !isForDependents(name)),
      );
      return deepEqual([...new Set(kept)], [...new Set(now)]) && !!shuffledFinalizers.when?.(context);
    },
  },
  {
    reason: "With its feature gate on, the default of a StatefulSet's maxUnavailable has no field manager.",
    request: /\/statefulsets(?!.*maxUnavailable)/,
    when: ({ skiff }) => skiff.get('object spec.updateStrategy.rollingUpdate.maxUnavailable') === '1',
    facts: [[/^managedFields \S+ \.spec\.updateStrategy\.rollingUpdate\.maxUnavailable$/, PRESENT, undefined]],
  },
  {
    reason: 'The field selector status.podIPs is an error. Kubernetes accepts it and treats the field as always empty.',
    request: /\/pods\?\S*status\.podIPs/,
    refusesEarly: true,
    skiff: /^400: field label not supported: status\.podIPs/,
  },
  {
    reason: "A new pod's qosClass is always computed. Kubernetes keeps one that the client sends.",
    request: /\/pods.*"qosClass"/,
    when: ({ peer }) => peer.get('code') === '201',
    facts: [[/^object status\.qosClass$/, asRequested, ({ peer }) => qosClassOf(peer)]],
  },
  {
    reason:
      "An apply with a custom resource's deletionTimestamp that is no time is refused. Kubernetes ignores the field.",
    request: /^PATCH \/apis\/differential\S* \S*apply-patch/,
    when: sets(/^object metadata\.deletionTimestamp$/, /^"(?!\d{4}-\d\d-\d\dT[\d:.]+(Z|[+-]\d\d:\d\d)"$)/),
    refusesEarly: true,
    skiff: /^500: failed to convert new object .*parsing time/,
  },
  {
    reason: 'A PodGroup has no disruptionMode, since its feature gate is off. Kubernetes defaults it all the same.',
    since: 36,
    request: /\/podgroups/,
    facts: [[/^(object |managedFields \S+ \.)spec\.disruptionMode$/, PRESENT, undefined]],
  },
  {
    reason: 'An empty list in the status of a CRD is returned as null.',
    request: /customresourcedefinitions/,
    when: sets(/^object status\.conditions(\[\d+\])?$/, /^(\[\]|null)$/),
    facts: [[/^object status\.conditions$/, '[]', 'null']],
  },
  {
    reason: 'A dry-run delete that drops a finalizer returns an empty object, in Kubernetes with spec.replicas: 0.',
    request: /^DELETE .*dryRun/,
    when: (context) => !context.peer.has('object metadata.name') && hasOnlyPolicyFinalizers(context),
    facts: [[/^object spec\.replicas$/, '0', undefined]],
  },
  {
    reason:
      'A dry-run delete that drops the last finalizer of a custom resource returns a Status, not an empty object.',
    request: /^DELETE \S*differential\S*dryRun/,
    when: (context) => !context.peer.has('object metadata.name') && hasOnlyPolicyFinalizers(context),
    facts: [
      [/^object (apiVersion|kind|metadata|status|details\.\w+)$/, ANY, (context, fact) => deleted(context)[fact]],
    ],
  },
  {
    reason: "Kubernetes takes an empty map or list in a LimitRange's limits or a ResourceSlice's spec for a change.",
    request: /\/(limitranges|resourceslices)/,
    when: (context) => sets(ATOMIC_LISTS, EMPTY)(context) && keeps(ATOMIC_LISTS)(context),
    facts: [sameManagers(/\.spec\.(limits|devices|sharedCounters)$/)],
  },
  {
    reason: 'Kubernetes takes a repeated apply of null or a non-UTC time in embedded metadata for a change.',
    request: /apply-patch/,
    when: (context) => sets(/\.embedded\.metadata/, /\+02:00"$|^null$/)(context) && keepsSpec(context),
    facts: [sameGeneration],
  },
  {
    reason: 'Kubernetes adds a field error to an invalid StorageClass or VolumeAttachment.',
    request: /\/(storageclasses|volumeattachments)/,
    // Kubernetes compares the terms without their invalid expressions, and takes an inline volume for a PersistentVolume.
    when: (context) =>
      context.skiff.get('code') === '422' &&
      (context.skiff.keys().some((key) => /^error allowedTopologies\S*matchLabelExpressions\[/.test(key)) ||
        sets(/\.inlineVolumeSpec\.local\b/)(context)),
    peer: /^422 (allowedTopologies\S*matchLabelExpressions: Duplicate|\S*inlineVolumeSpec\.nodeAffinity: Required) value/,
  },
  {
    reason: 'A delete that drops the last finalizer checks its precondition once. Kubernetes fails on its own write.',
    request: /^DELETE .*"resourceVersion":"9+"/,
    when: hasOnlyPolicyFinalizers,
    answer: deletedAtOnce,
    peer: /^409: .*StorageError.*Precondition failed/,
  },
  {
    reason: 'An ExternalName Service has no internalTrafficPolicy. Kubernetes stores one, and hides it on most reads.',
    request: /\/services/,
    when: ({ skiff }) => isExternalName(skiff),
    facts: [
      [/^object spec\.internalTrafficPolicy$/, PRESENT, undefined],
      [/^managedFields \S+ \.spec\.internalTrafficPolicy$/, PRESENT, undefined],
    ],
  },
  {
    reason: 'An invalid swap capacity or node name that a subresource has stored does not block later updates.',
    request: /^(PUT|PATCH) \S*\/(nodes|pods)\//,
    when: ({ peer, before }) =>
      errorsLike(peer, /^(metadata\.nodeSwapStatus\.capacity|spec\.nodeName): Invalid/).every(
        ([field, message]) =>
          quotedIn(message) ===
          before.get(field === 'spec.nodeName' ? 'object spec.nodeName' : 'object status.nodeInfo.swap.capacity'),
      ),
    peer: /^422 (metadata\.nodeSwapStatus\.capacity|spec\.nodeName): Invalid value/,
  },
  {
    reason: 'A manager that applied ownerReferences: null keeps the field when another removes the last reference.',
    since: 35,
    request: /apply-patch/,
    when: ({ skiff, before }) =>
      before.has('object metadata.ownerReferences[0].uid') && !skiff.has('object metadata.ownerReferences[0].uid'),
    facts: [[/^managedFields \S*Apply \.metadata\.ownerReferences$/, undefined, asBefore]],
  },
  {
    reason: 'An invalid CRD on which kube-apiserver panics, and drops the connection, is refused.',
    request: /customresourcedefinitions/,
    // It checks selectable fields against a schema that it could not build.
    when: ({ request, before }) =>
      [...requested(request).keys(), ...before.keys()].some((key) => key.includes('.selectableFields[')),
    peer: /^599: no response/,
    skiff: /^422 spec\.\S*: (\w+ value|Forbidden)/,
  },
  {
    reason: "A CRD's default for a string must be a string. Kubernetes accepts a list if the string has a format.",
    request: /customresourcedefinitions/,
    when: (context) => formatsOfListDefaults(context).every((format) => /^"[^"]/.test(format ?? '')),
    skiff: /^422 \S*\.default: .*must be of type string: "array"/,
  },
  {
    reason:
      "The warning for an unknown field in a map's value names the key. Kubernetes omits it for strategic patches.",
    request: /strategic-merge-patch/,
    facts: [
      [
        /^warning unknown field/,
        'sent',
        ({ skiff }, fact) => (skiff.keys().some((own) => addsKey(own, fact)) ? undefined : 'sent'),
      ],
      [
        /^warning unknown field/,
        undefined,
        ({ peer }, fact) => (peer.keys().some((theirs) => addsKey(fact, theirs)) ? 'sent' : undefined),
      ],
    ],
  },
  {
    reason: 'A create that ignores a mistyped status records managedFields. Kubernetes records none.',
    request: /^POST \S*\/widgets.*"status":[^{]/,
    when: (context) =>
      sets(/^object status/)(context) && !context.peer.keys().some((key) => key.startsWith('managedFields')),
    facts: [
      [
        /^managedFields \S*Update \.(spec|metadata)/,
        undefined,
        (context, fact) =>
          context.peer.keys().some((key) => isWithin(key, ownedField(fact))) ? owned(context) : undefined,
      ],
    ],
  },
  {
    reason: 'A DaemonSet status patch with a template generation that is no number is invalid. Kubernetes answers 500.',
    request: /^PATCH \S*\/daemonsets\/\w+\/status/,
    when: sets(/\.deprecated\.daemonset\.template\.generation$/, /^(?!"-?\d{1,18}"$)/),
    peer: /^500: .*strconv\.ParseInt/,
    skiff: /^422 patch: .*strconv\.ParseInt/,
  },
  {
    reason: 'The first status apply after a write of currentCPUUtilizationPercentage gets a new resourceVersion.',
    request: /autoscaling\/v1\S*\/status.*apply-patch/,
    when(context) {
      const last = context.written.findLast(({ path }) => /\/status(\?|$)/.test(path));
      return !!last && requested(last).has('object status.currentCPUUtilizationPercentage') && isUnchanged(context);
    },
    facts: [[RESOURCE_VERSION, SAME_VERSION, '"new"']],
  },
  {
    reason: 'A Service that stops being ExternalName gets the default internalTrafficPolicy, not the hidden one.',
    request: /^PATCH \S*\/services(?!.*internalTrafficPolicy)/,
    when: ({ before, skiff }) => isExternalName(before) && !isExternalName(skiff),
    facts: [[/^object spec\.internalTrafficPolicy$/, '"Local"', '"Cluster"']],
  },
  {
    reason: 'Kubernetes takes an empty list or caBundle in place of an absent one for a change of the webhooks.',
    request: /webhookconfigurations/,
    when: (context) =>
      (sets(/^object webhooks/, /^\[\]$/)(context) || sets(/\.caBundle$/, /^""$/)(context)) && keepsSpec(context),
    facts: [sameGeneration],
  },
  {
    reason:
      "Kubernetes takes an unchanged quantity such as 8Gi in an autoscaler's metrics for a change of its manager.",
    request: /\/horizontalpodautoscalers/,
    // Go caches the text of a parsed binary quantity unless it is a multiple of 8, and lists are compared with that cache.
    when: (context) =>
      keeps(METRICS)(context) &&
      context.skiff
        .entries()
        .some(([key, value]) => METRICS.test(key) && Number(/^"(\d+)[KMGTPE]i"$/.exec(value)?.[1]) % 8 === 0),
    facts: [sameManagers(/\.spec\.metrics$/)],
  },
  {
    reason:
      'Kubernetes takes a repeated time with a fraction of a second for a change, though it stores whole seconds.',
    request: /^(PUT|PATCH) /,
    when: (context) => sets(/^object (?!metadata|status)/, /:\d\d\.\d*[1-9]\d*Z"$/)(context) && keepsSpec(context),
    facts: [sameGeneration],
  },
  {
    reason: 'A $setElementOrder whose merge key is a list or a map is refused. kube-apiserver panics.',
    request: /"\$setElementOrder\/\w+":\[[^\]]*":[[{]/,
    peer: /^599: no response/,
    skiff: /^500: .*The order in patch list/,
  },
  {
    reason: 'A token that is blank or begins with a space is invalid. Kubernetes reviews it as system:anonymous.',
    request: /\/tokenreviews.*"token":" /,
    facts: [
      [/^object status\.error$/, undefined, '"invalid bearer token"'],
      [/^object status\.user$/, undefined, '{}'],
      [/^object status\.(authenticated|user\.|audiences)|^warning .*space before the bearer token/, PRESENT, undefined],
    ],
  },
  {
    reason: 'An invalid annotation that a Binding has stored does not block an eviction.',
    request: /^POST \S*\/eviction/,
    when: ({ peer, before }) =>
      before.has('object spec.nodeName') &&
      errorsLike(peer, /^metadata\.annotations/).every(([field, message]) =>
        before.has(
          `object metadata.annotations.${/\[(.*)\]/.exec(field)?.[1] ?? JSON.parse(quotedIn(message) || '""')}`,
        ),
      ),
    answer: () => ({ ...success, 'object code': '201' }),
    peer: /^422 metadata\.annotations/,
  },
  {
    reason: 'An eventTime of 0001-01-01 counts as unset, so other rules apply to the Event.',
    request: /\/events.*Time":"0001-01-01/,
    when: (context) =>
      errorsLike(context.skiff, /^(eventTime|series\.lastObservedTime|involvedObject\.namespace):/).every(
        ([field]) =>
          context.peer.has(`error ${field}`) ||
          isZeroed(context, `object ${field.replace(/^involved.*/, 'eventTime')}`),
      ),
    skiff: /^422 ((eventTime|series\.lastObservedTime): Required|involvedObject\.namespace: Invalid) value/,
  },
  {
    reason: 'An Event with an eventTime of 0001-01-01 does not need the fields that go with an eventTime.',
    request: /\/events/,
    when: sets(/^object eventTime$/, ZERO_TIME),
    peer: /^422 (reporting\w+|action|reason): /,
  },
  {
    reason:
      "An empty key in a PersistentVolume's node affinity is a change as well as invalid. Kubernetes takes it for any key.",
    request: /^(PUT|PATCH) \S*\/persistentvolumes\//,
    when: (context) =>
      context.peer.get('code') === '422' && errorsLike(context.peer, /nodeAffinity\S*\.key: /).length > 0,
    skiff: /^422 nodeAffinity: .*"Key":"".*field is immutable/,
  },
];

/** Whether the first warning has the path of the second, with keys between its steps. */
function addsKey(longer: string, shorter: string): boolean {
  const steps = shorter.split('.').map((step) => step.replace(/\W/g, '\\$&'));
  return longer !== shorter && new RegExp(`^${steps.join('\\.(.*\\.)?')}$`).test(longer);
}
