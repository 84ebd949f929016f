/** Differences that are deliberate, or that no server could match. docs/differences.md lists those that users can see. */

import { deepEqual } from '../../../src/kube/schema/json/equal.ts';
import type { Facts } from '../facts.ts';
import { valueAt } from '../json-paths.ts';
import {
  ANY,
  asBefore,
  type Known,
  keeps,
  keepsSpec,
  owned,
  PRESENT,
  peerChanges,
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

const METRICS = /^object spec\.metrics\[/;
const isUnchanged = keeps(/^(object (?!metadata\.resourceVersion)|managedFields)/);
const isExternalName = (facts: Facts) => facts.get('object spec.type') === '"ExternalName"';

export const inAllVersions: readonly Known[] = [
  {
    reason: 'kube-apiserver echoes a given selfLink or resourceVersion when it stores nothing.',
    request: /"(selfLink|resourceVersion)"|\/selfLink/,
    facts: [
      [/^object metadata\.selfLink$/, PRESENT, undefined],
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
    peer: /^422 (\S*[tT]ime\w*: Invalid value: null|\S*metadata\.(creation|deletion)Timestamp: Forbidden: cannot be set|spec\.template: .*Timestamp":null.*field is immutable)/,
    facts: [
      [
        /^object metadata\.generation$/,
        PRESENT,
        (context, fact) => context[keepsSpec(context) ? 'before' : 'peer'].get(fact),
      ],
      [/^object \S*([tT]ime|Timestamp|timeAdded|At|Since)$/, /^(null|"0001-01-01T.*)$/, /^(null)?$/],
      [/^object status\.lastPhaseTransitionTime$/, 'null', asBefore],
      [/^object (status|spec|\S*metadata)$/, undefined, '{}'],
      sameManagers(/.*([tT]ime|Timestamp|At|Since)$/),
      [
        /^managedFields \S+ [\w.]*Time$/,
        PRESENT,
        ({ skiff, peer }, fact) => (skiff.has(fact.replace(/.* \./, 'object ')) ? peer.get(fact) : undefined),
      ],
    ],
  },
  {
    reason:
      'Both refuse an apply of a map in place of a number or string. Kubernetes reports a conflict over it first.',
    request: /apply-patch/,
    peer: /^409 .*conflict with/,
    skiff: /^500: .*expected any scalar, got/,
  },
  {
    reason: 'Applying or merging an int32 that overflows is an error. Kubernetes keeps its lowest 32 bits.',
    request: /(apply|strategic-merge)-patch.*:\[?-?\d{10}/,
    refusesEarly: true,
    skiff: /^(422 patch|500): .*cannot convert int64 to int32/,
  },
  {
    reason: 'Server-side apply works on the scale of a custom resource. kube-apiserver answers 500.',
    request: /\/widgets\/\w+\/scale.*apply-patch/,
    when: ({ request, skiff, before }) =>
      String(valueAt(request.body, ['spec', 'replicas']) ?? before.get('object spec.replicas')) ===
      (skiff.get('object spec.replicas') ?? '0'),
    peer: /^500: .*request to convert CR to an invalid group\/version/,
  },
  {
    reason:
      'A Job without labels gets the generated labels of its template. In Kubernetes, not if its name is generated.',
    request: /\/jobs.*"generateName"/,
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
    skiff: /^409: .*Precondition failed: UID/,
  },
  {
    reason: 'A pod whose runtimeClassName cannot be a name is forbidden. kube-apiserver answers 500.',
    request: /runtimeClassName/,
    peer: /^500.*resource name/,
    skiff: /^403: .*RuntimeClass .* not found/,
  },
  {
    reason: 'kube-apiserver shuffles the finalizers of a namespace when a delete adds one.',
    request: /^DELETE \/api\/v1\/namespaces\/\w+[ ?]/,
    ...reordered(/^object metadata\.finalizers\[/),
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
    facts: [
      [
        /^object status\.qosClass$/,
        ({ request }) => JSON.stringify(valueAt(request.body, ['status', 'qosClass'])),
        ({ peer }) =>
          peer
            .keys()
            .some((key) => /^object spec\..*resources\.\w+\.(cpu|memory)$/.test(key) && peer.get(key) !== '"0"')
            ? /^"(Burstable|Guaranteed)"$/
            : '"BestEffort"',
      ],
    ],
  },
  {
    reason: "An apply in JSON may have keys of over 1,024 characters, which Kubernetes' YAML parser refuses.",
    request: /apply-patch.*a{1025}":/,
    peer: /^400: error decoding YAML/,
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
    facts: [[/^object status\.conditions$/, '[]', 'null']],
  },
  {
    reason: 'A dry-run delete that drops a finalizer returns an empty object, in Kubernetes with spec.replicas: 0.',
    request: /^DELETE .*dryRun/,
    when: ({ peer }) => !peer.has('object metadata.name'),
    facts: [[/^object spec\.replicas$/, '0', undefined]],
  },
  {
    reason:
      'A dry-run delete that drops the last finalizer of a custom resource returns a Status, not an empty object.',
    request: /^DELETE \S*differential\S*dryRun/,
    when: ({ peer }) => !peer.has('object metadata.name'),
    facts: [
      [/^object apiVersion$/, PRESENT, '"v1"'],
      [/^object kind$/, PRESENT, '"Status"'],
      [/^object metadata$/, undefined, '{}'],
      [/^object status$/, undefined, '"Success"'],
      [
        /^object details\.(name|uid)$/,
        undefined,
        ({ before }, fact) => before.get(fact.replace('details', 'metadata')),
      ],
      [/^object details\.(group|kind)$/, undefined, /^"(differential\.example\.com|widgets|gadgets|blobs)"$/],
    ],
  },
  {
    reason: "Kubernetes takes an empty map or list in a LimitRange's limits or a ResourceSlice's spec for a change.",
    request: /\/(limitranges|resourceslices).*":(\{\}|\[\])/,
    when: keeps(/^object spec\.(limits|devices|sharedCounters)/),
    facts: [sameManagers(/\.spec\.(limits|devices|sharedCounters)$/)],
  },
  {
    reason: 'Kubernetes takes a repeated apply of null or a non-UTC time in embedded metadata for a change.',
    request: /apply-patch.*"embedded".*(\+02:00|":null)/,
    when: keepsSpec,
    facts: [sameGeneration],
  },
  {
    reason: 'Kubernetes adds a field error to an invalid StorageClass or VolumeAttachment.',
    request: /\/(storageclasses|volumeattachments)/,
    when: ({ skiff }) => skiff.get('code') === '422',
    peer: /^422 (allowedTopologies\S*matchLabelExpressions: Duplicate|\S*inlineVolumeSpec\.nodeAffinity: Required) value/,
  },
  {
    reason: 'A delete that drops the last finalizer checks its precondition once. Kubernetes fails on its own write.',
    request: /^DELETE .*"resourceVersion":"9+"/,
    when: ({ before }) => before.has('object metadata.finalizers[0]'),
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
    when: (context) =>
      context.skiff.get('code') === '422' || keeps(/^object (spec\.nodeName|status\.nodeInfo\.swap)/)(context),
    peer: /^422 (metadata\.nodeSwapStatus\.capacity|spec\.nodeName): Invalid value/,
  },
  {
    reason: 'A manager that applied ownerReferences: null keeps the field when another removes the last reference.',
    since: 35,
    request: /apply-patch/,
    when: ({ skiff }) => !skiff.has('object metadata.ownerReferences[0].uid'),
    facts: [[/^managedFields \S*Apply \.metadata\.ownerReferences$/, undefined, asBefore]],
  },
  {
    reason: 'An invalid CRD on which kube-apiserver panics, and drops the connection, is refused.',
    request: /customresourcedefinitions/,
    peer: /^599: no response/,
    skiff: /^422 spec\.\S*: (\w+ value|Forbidden)/,
  },
  {
    reason: "A CRD's default for a string must be a string. Kubernetes accepts a list if the format is unknown.",
    request: /customresourcedefinitions.*"format"/,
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
    when: ({ peer }) => !peer.keys().some((key) => key.startsWith('managedFields')),
    facts: [[/^managedFields \S*Update \.(spec|metadata)/, undefined, owned]],
  },
  {
    reason: 'A DaemonSet status patch with a template generation that is no number is invalid. Kubernetes answers 500.',
    request: /^PATCH \S*\/daemonsets\/\w+\/status/,
    peer: /^500: .*strconv\.ParseInt/,
    skiff: /^422 patch: .*strconv\.ParseInt/,
  },
  {
    reason: 'The first status apply after a write of currentCPUUtilizationPercentage gets a new resourceVersion.',
    request: /autoscaling\/v1\S*\/status.*apply-patch/,
    when: ({ skiff }) => skiff.has('object status.currentCPUUtilizationPercentage'),
    facts: [[RESOURCE_VERSION, SAME_VERSION, '"new"']],
  },
  {
    reason: 'A Service that stops being ExternalName gets the default internalTrafficPolicy, not the hidden one.',
    request: /^PATCH \S*\/services(?!.*internalTrafficPolicy)/,
    when: ({ before }) => isExternalName(before),
    facts: [[/^object spec\.internalTrafficPolicy$/, '"Local"', '"Cluster"']],
  },
  {
    reason: 'Kubernetes takes an empty list or caBundle in place of an absent one for a change of the webhooks.',
    request: /webhookconfigurations.*(":\[\]|caBundle".{0,8}:"")/,
    when: keepsSpec,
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
    request: /^(PUT|PATCH) .*:\d\d\.\d+Z"/,
    when: keepsSpec,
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
    when: ({ before }) =>
      before.has('object spec.nodeName') && before.keys().some((key) => key.startsWith('object metadata.annotations.')),
    peer: /^422 metadata\.annotations/,
  },
  {
    reason: 'An eventTime of 0001-01-01 counts as unset, so other rules apply to the Event.',
    request: /\/events.*Time":"0001-01-01/,
    skiff: /^422 ((eventTime|series\.lastObservedTime): Required|involvedObject\.namespace: Invalid) value/,
  },
  {
    reason: 'An Event with an eventTime of 0001-01-01 does not need the fields that go with an eventTime.',
    request: /\/events.*"0001-01-01/,
    when: ({ skiff }) => (skiff.get('object eventTime') ?? 'null') === 'null',
    peer: /^422 (reporting\w+|action|reason): /,
  },
  {
    reason:
      "An empty key in a PersistentVolume's node affinity is a change as well as invalid. Kubernetes takes it for any key.",
    request: /^(PUT|PATCH) \S*\/persistentvolumes\//,
    when: ({ peer }) => peer.get('code') === '422',
    skiff: /^422 nodeAffinity: .*"Key":"".*field is immutable/,
  },
];

/** Whether the first warning has the path of the second, with keys between its steps. */
function addsKey(longer: string, shorter: string): boolean {
  const steps = shorter.split('.').map((step) => step.replace(/\W/g, '\\$&'));
  return longer !== shorter && new RegExp(`^${steps.join('\\.(.*\\.)?')}$`).test(longer);
}
