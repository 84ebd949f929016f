/** Differences that are deliberate, or that no server could match. docs/differences.md lists those that users can see. */

import { baselineMinor, existsIn, type Lifetime, type Minor } from '../../src/lib/kubernetes-version.ts';
import { compare, type Difference, type Facts } from './facts.ts';
import type { Request } from './session.ts';

/** Its lifetime is the versions of the peer that it applies to. */
interface Known extends Lifetime {
  readonly reason: string;
  /** Matched against four lines: the request's method, path and body, the signature, the peer's facts and Skiff's. */
  readonly pattern: RegExp;
  /** A further condition on all of Skiff's facts, and on those of its stored object before the request. */
  readonly when?: (skiff: Facts, before: Facts, difference: Difference) => boolean;
  /** Only these facts are explained, and the others are still compared. Default: all. */
  readonly facts?: RegExp;
}

/** A fact of the stored object: "true" if the two servers order its field managers differently. */
export const REORDERED = 'reordered managers';

const changed = (before: Facts, after: Facts): string[] =>
  [...before.keys(), ...after.keys()].filter((key) => before.get(key) !== after.get(key));

const isMetric = (key: string): boolean => key.startsWith('object spec.metrics[');

/** Whether the fact shows a struct that had members and has lost them, and that a field manager still owns. */
function isEmptied(key: string, skiff: Facts, before: Facts): boolean {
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

const known: readonly Known[] = [
  {
    reason: 'kube-apiserver echoes a given selfLink or resourceVersion when it stores nothing.',
    pattern: /(dryRun=All|"selfLink").*\n.*\n.*\n.*"object metadata\.(selfLink|resourceVersion)":null/,
    when: (skiff) => skiff.get('code') === '201' || skiff.has('object metadata.resourceVersion'),
    facts: /^object metadata\.(selfLink|resourceVersion)$/,
  },
  {
    reason: 'The rules of a SelfSubjectRulesReview have no defined order.',
    pattern: /selfsubjectrulesreviews.*\nobject status\.\w+Rules/,
    facts: /^object status\.\w+Rules/,
  },
  {
    reason: 'kube-apiserver writes a new resourceVersion for some updates that change nothing visible.',
    pattern: /resourceVersion":"\\"new.*\n.*resourceVersion":"\\"9+/,
    facts: /^object metadata\.resourceVersion$/,
  },
  {
    reason:
      "Field managers are sorted by the second of their write, so an update with the peer's order can be a change.",
    pattern: /^PUT .*"managedFields".*\nobject metadata\.resourceVersion/,
    when: (_skiff, before) => before.get(REORDERED) === 'true',
    facts: /^object metadata\.resourceVersion$/,
  },
  {
    reason: 'A resize may not add resource claims to a container. Kubernetes overlooks them.',
    pattern: /\/resize.*claims["/].*\n.*\n.*\n.*only cpu and memory resources/,
  },
  {
    reason: 'The time 0001-01-01T00:00:00Z counts as unset everywhere. In Go, that depends on the field.',
    pattern:
      /^.*"0001-01-01T00:00:00.*\n.*([tT]ime|At\b|since|Since|error spec\.template$|metadata\.(generation|resourceVersion)|managedFields)/m,
  },
  {
    reason:
      'Both refuse an apply of a map in place of a number or string. Kubernetes reports a conflict over it first.',
    pattern: /apply-patch.*\ncode: peer 409, Skiff 500.*\n.*FieldManagerConflict.*\n.*expected any scalar, got/,
  },
  {
    reason: 'Applying or merging an int32 that overflows is an error. Kubernetes keeps its lowest 32 bits.',
    pattern: /(apply|strategic-merge)-patch.*\n.*\n.*\n.*cannot convert int64 to int32/,
  },
  {
    reason: 'Server-side apply works on the scale of a custom resource. kube-apiserver answers 500.',
    pattern: /\/scale.*\n.*\n.*request to convert CR to an invalid group\/version/,
  },
  {
    reason:
      'A Job without labels gets the generated labels of its template. In Kubernetes, not if its name is generated.',
    pattern: /\/jobs.*"generateName".*\nobject metadata\.labels.*: peer none/,
    facts: /^object metadata\.labels\..*(controller-uid|job-name)$/,
  },
  {
    reason: 'A Binding posted to /bindings has its UID checked, as on pods/binding. Kubernetes drops the UID there.',
    pattern: /^POST \S*\/bindings.*\n.*\n.*\n.*Precondition failed: UID/,
  },
  {
    reason: 'A pod whose runtimeClassName cannot be a name is forbidden. kube-apiserver answers 500.',
    pattern: /\ncode: peer 500, Skiff 403.*\n.*resource name.*\n.*RuntimeClass/,
  },
  {
    reason: 'kube-apiserver shuffles the finalizers of a namespace when a delete adds one.',
    pattern: /^DELETE \/api\/v1\/namespaces\/\w+[ ?].*\nobject metadata\.finalizers\[\]: peer has it, Skiff has it/,
    facts: /^object metadata\.finalizers/,
  },
  {
    reason: "With its feature gate on, the default of a StatefulSet's maxUnavailable has no field manager.",
    pattern: /\/statefulsets.*\nmanagedFields Update\S* \.spec\.updateStrategy\.rollingUpdate/,
    facts: /^managedFields .*\.rollingUpdate(\.maxUnavailable|\.\.)?$/,
  },
  {
    reason: 'The field selector status.podIPs is an error. Kubernetes accepts it and treats the field as always empty.',
    pattern: /\nc.*\n.*\n.*field label not supported: status\.podIPs/,
  },
  {
    reason: "A new pod's qosClass is always computed. Kubernetes keeps one that the client sends.",
    pattern: /"qosClass".*\nobject status\.qosClass: peer has it, Skiff has it/,
    facts: /^object status\.qosClass$/,
  },
  {
    reason: "An apply in JSON may have keys of over 1,024 characters, which Kubernetes' YAML parser refuses.",
    pattern: /a{1025}":.*\ncode: peer 400.*\n.*error decoding YAML/,
  },
  {
    reason: 'A PodGroup has no disruptionMode, since its feature gate is off. Kubernetes defaults it all the same.',
    pattern: /\/podgroups.*\n.*\n.*spec\.disruptionMode/,
    facts: /spec\.disruptionMode$/,
  },
  {
    reason: 'An empty list in the status of a CRD is returned as null.',
    pattern: /customresourcedefinitions.*\nobject status.*\n.*"\[\]"/,
    facts: /^object status\.conditions$/,
  },
  {
    reason: 'A dry-run delete that drops a finalizer returns an empty object, in Kubernetes with spec.replicas: 0.',
    pattern: /^DELETE .*dryRun.*\nobject spec\.replicas: peer has it, Skiff none\n.*replicas":"0"/,
    facts: /^object spec\.replicas$/,
  },
  {
    reason:
      'A dry-run delete that drops the last finalizer of a custom resource returns a Status, not an empty object.',
    pattern: /^DELETE \S*differential\S*dryRun.*\nobject apiVersion.*\n.*"object metadata":null.*\n.*Success/,
  },
  {
    reason: "Kubernetes takes an empty map or list in a LimitRange's limits or a ResourceSlice's spec for a change.",
    pattern:
      /\/(limitranges|resourceslices).*":(\{\}|\[\]).*\nmanagedFields Update \.spec\.(limits|devices|sharedCounters): peer has it/,
    facts: /^managedFields .*\.spec\.(limits|devices|sharedCounters)$/,
  },
  {
    reason: 'Kubernetes takes a repeated apply of null or a non-UTC time in embedded metadata for a change.',
    pattern: /apply-patch.*"embedded".*(\+02:00|":null).*\nobject metadata\.generation/,
    facts: /^object metadata\.(generation|resourceVersion)$/,
  },
  {
    reason: 'Kubernetes adds a field error to an invalid StorageClass or VolumeAttachment.',
    pattern:
      /\nerror (allowedTopologies\S*: peer Duplicate, Skiff none|\S*inlineVolumeSpec.nodeAffinity: peer Forbidden,Required)/,
    facts: /^(error|message) .*(matchLabelExpressions|nodeAffinity)$/,
  },
  {
    reason: 'A delete that drops the last finalizer checks its precondition once. Kubernetes fails on its own write.',
    pattern: /^DELETE .*"resourceVersion":"9+".*\ncode: peer 409, Skiff 200.*\n.*StorageError.*Precondition failed/,
  },
  {
    reason: 'An ExternalName Service has no internalTrafficPolicy. Kubernetes stores one, and hides it on most reads.',
    pattern: /\/services.*\n.*spec\.internalTrafficPolicy/,
    when: (skiff) => skiff.get('object spec.type') === '"ExternalName"',
    facts: /spec\.internalTrafficPolicy$/,
  },
  {
    reason: 'An invalid swap capacity or node name that a subresource has stored does not block later updates.',
    pattern:
      /^(PUT|PATCH) \S*\/(nodes|pods)\/.*\n.*error (metadata\.nodeSwapStatus\.capacity|spec\.nodeName)(: peer Invalid, Skiff none)?\n.*"Invalid"/,
  },
  {
    reason: 'A manager that applied ownerReferences: null keeps the field when another removes the last reference.',
    pattern: /apply-patch.*\nmanagedFields Apply \.metadata\.ownerReferences: peer none, Skiff has it/,
    facts: /^managedFields \S*Apply \.metadata\.ownerReferences$/,
  },
  {
    reason: 'An invalid request on which kube-apiserver panics, and drops the connection, is refused.',
    pattern: /\ncode: peer 599, Skiff 4/,
  },
  {
    reason: "A CRD's default for a string must be a string. Kubernetes accepts a list if the format is unknown.",
    pattern: /customresourcedefinitions.*\n.*\.default.*\n.*\n.*must be of type string: \\"array/,
  },
  {
    reason:
      "The warning for an unknown field in a map's value names the key. Kubernetes omits it for strategic patches.",
    pattern: /strategic-merge-patch.*\nwarning unknown field.*\n.*\n.*unknown field [^:]*":"sent"/,
    facts: /^warning unknown field/,
  },
  {
    reason: 'A create that ignores a mistyped status records managedFields. Kubernetes records none.',
    pattern: /^POST \S*\/widgets.*"status":[^{].*\nmanagedFields Update .*: peer none, Skiff has it/,
    facts: /^managedFields /,
  },
  {
    reason: 'A DaemonSet status patch with a template generation that is no number is invalid. Kubernetes answers 500.',
    pattern: /\/daemonsets.*\ncode: peer 500, Skiff 422.*\n.*strconv\.ParseInt/,
  },
  {
    reason: 'The first status apply after a write of currentCPUUtilizationPercentage gets a new resourceVersion.',
    pattern: /autoscaling\/v1\S*\/status.*apply-patch.*\nobject metadata\.resourceVersion/,
    when: (skiff) => skiff.has('object status.currentCPUUtilizationPercentage'),
    facts: /^object metadata\.resourceVersion$/,
  },
  {
    reason: 'A Service that stops being ExternalName gets the default internalTrafficPolicy, not the hidden one.',
    pattern:
      /^PATCH \S*\/services(?!.*internalTrafficPolicy).*\nobject spec\.internalTrafficPolicy.*\n.*Local.*\n.*Cluster/,
    when: (skiff) => skiff.has('object spec.externalName'),
    facts: /^object spec\.internalTrafficPolicy$/,
  },
  {
    reason: 'Kubernetes takes an empty list or caBundle in place of an absent one for a change of the webhooks.',
    pattern: /webhookconfigurations.*(":\[\]|caBundle".{0,8}:"").*\nobject metadata\.generation/,
    facts: /^object metadata\.(generation|resourceVersion)$/,
  },
  {
    reason: 'Ambiguous IP addresses and CIDRs are invalid in every version, since they reach the packet filter.',
    removed: 36,
    pattern:
      /\ncode: peer 20\d, Skiff 422.*\n.*\n.*must not (have leading 0s|(be|have) an IPv4-mapped|have bits set beyond)/,
  },
  {
    reason:
      "Kubernetes 1.34 fails to drop a distinctAttribute, and then keeps the claim's other gated fields on update.",
    removed: 35,
    pattern:
      /\/resourceclaim.*capacity.*\ncode: peer 422, Skiff 200: error spec\n.*DistinctAttribute\\":\\".*field is immutable/,
  },
  {
    reason:
      'A status write to a custom resource does not own the metadata that it cannot change. Kubernetes fixed that in 1.36.',
    removed: 36,
    pattern: /^\S+ \/apis\/differential\S*\/status.*\n.*\n.*managedFields \S+ \.metadata/,
    facts: /^managedFields \S+ \.metadata|^object metadata\.resourceVersion$/,
  },
  {
    reason: 'Both refuse an invalid object, but Skiff lists the errors of 1.36.',
    removed: 36,
    pattern: /^.*\nerror /,
    when: (skiff) => skiff.get('code') === '422',
    facts: /^(error|message) /,
  },
  {
    reason: 'The managedFields of a dropped image volume name its default pullPolicy.',
    removed: 35,
    pattern: /^.*\nmanagedFields .*volumes\[\]\.image/,
    facts: /^managedFields .*\.volumes\.k:.*\.image/,
  },
  {
    reason: 'Setting a dropped field of a ResourceSlice leaves its generation.',
    removed: 36,
    pattern: /\/resourceslices.*\nobject metadata\.generation/,
    facts: /^object metadata\.(generation|resourceVersion)$/,
  },
  {
    reason: 'A resize may add only CPU and memory. Kubernetes 1.34 overlooks others in a list that was absent.',
    removed: 35,
    pattern:
      /\/resize.*(ephemeral-storage|hugepages-|\.\w+(\/|~1)).*\ncode: peer 200, Skiff 422.*\n.*\n.*only cpu and memory resources/,
  },
  {
    reason: 'The allocatable count of a CSINode can change, as from 1.35.',
    removed: 35,
    pattern: /\/csinodes.*\ncode: peer 422, Skiff 200: error spec\.drivers\n.*field is immutable/,
    when: (skiff, before) =>
      changed(before, skiff).some((key) => /^object spec\.drivers\[\d+\]\.allocatable/.test(key)),
  },
  {
    reason: 'A Binding clears nominatedNodeName, as from 1.35.',
    removed: 35,
    pattern: /^GET \S*\/pods\/.*\nobject status\.nominatedNodeName: peer has it, Skiff none/,
    when: (skiff, before) => skiff.has('object spec.nodeName') && !before.has('object spec.nodeName'),
    facts: /^object status\.nominatedNodeName$/,
  },
  {
    reason: 'A status apply to a custom resource has no conflict over metadata that it cannot change, as from 1.36.',
    removed: 36,
    pattern: /^PATCH \/apis\/differential\S*\/status.*apply-patch.*\n.*error \.metadata\..*\n.*FieldManagerConflict/,
    when: (_skiff, _before, { peer }) =>
      Object.keys(peer).every((key) => peer[key] !== 'FieldManagerConflict' || key.startsWith('error .metadata.')),
  },
  {
    reason: 'An apply that empties a struct keeps it if another manager owns it. Kubernetes fixed that in 1.36.',
    removed: 36,
    pattern: /apply-patch.*\nobject \S*: peer none, Skiff has it/,
    when: (skiff, before, { peer }) =>
      Object.keys(peer).every((key) => peer[key] === null && isEmptied(key, skiff, before)),
    facts: /^object /,
  },
  {
    reason:
      'An apply may empty an object of a custom resource. Before 1.36, Kubernetes makes it null and refuses that.',
    removed: 36,
    pattern:
      /^PATCH \/apis\/differential.*apply-patch.*\ncode: peer 422, Skiff 200.*\n.*must be of type object: \\"null/,
    when: (skiff, before, { peer }) =>
      Object.keys(peer)
        .filter((key) => key.startsWith('error '))
        .every((key) => isEmptied(key.replace('error', 'object'), skiff, before)),
  },
  {
    // Go caches the text of a parsed binary quantity unless it is a multiple of 8, and lists are compared with that cache.
    reason:
      "Kubernetes takes an unchanged quantity such as 8Gi in an autoscaler's metrics for a change of its manager.",
    pattern: /\/horizontalpodautoscalers.*\nmanagedFields Update \.spec\.metrics: peer has it, Skiff none/,
    when: (skiff, before) =>
      !changed(before, skiff).some(isMetric) &&
      skiff.entries().some(([key, value]) => isMetric(key) && Number(/^"(\d+)[KMGTPE]i"$/.exec(value)?.[1]) % 8 === 0),
    facts: /^managedFields \S+ \.spec\.metrics$/,
  },
  {
    reason:
      'Kubernetes takes a repeated time with a fraction of a second for a change, though it stores whole seconds.',
    pattern: /^(PUT|PATCH) .*:\d\d\.\d+Z".*\nobject metadata\.generation/,
    when: (skiff, before) =>
      !changed(before, skiff).some((key) => /^object (?!metadata\.)|^object metadata\.generation$/.test(key)),
    facts: /^object metadata\.(generation|resourceVersion)$/,
  },
  {
    reason: 'A JSON patch test without a value matches a null or absent field. kube-apiserver 1.34 panics.',
    removed: 35,
    pattern: /json-patch.*\{"op":"test",("from":"[^"]*",)?"path":"[^"]*"\}.*\ncode: peer 599, Skiff 200/,
  },
  {
    reason: 'A $setElementOrder whose merge key is a list or a map is refused. kube-apiserver panics.',
    pattern: /"\$setElementOrder\/\w+":\[[^\]]*":[[{].*\ncode: peer 599, Skiff 500.*\n.*\n.*The order in patch list/,
  },
  {
    reason: 'A token that is blank or begins with a space is invalid. Kubernetes reviews it as system:anonymous.',
    pattern: /\/tokenreviews.*"token":" .*\nobject status\..*\n.*system:anonymous/,
    when: (skiff) =>
      skiff.get('object status.error') === '"invalid bearer token"' && !skiff.has('object status.authenticated'),
    facts: /^object status\.|^warning .*space before the bearer token/,
  },
  {
    reason: 'An invalid annotation that a Binding has stored does not block an eviction.',
    pattern: /^POST \S*\/eviction.*\ncode: peer 422, Skiff 201: error metadata\.annotations/,
    when: (_skiff, before) =>
      before.has('object spec.nodeName') && before.keys().some((key) => key.startsWith('object metadata.annotations.')),
  },
  {
    reason: 'An eventTime of 0001-01-01 counts as unset, so other rules apply to the Event.',
    pattern:
      /\/events.*"eventTime":"0001-01-01.*\n(code: peer 20\d, Skiff 422|error .*\n.*\n.*"error eventTime":"Required")/,
  },
];

export const knownIn = (minor: Minor): readonly Known[] => known.filter((one) => existsIn(minor, one));

export interface Verdict {
  /** The reasons for the known differences in the responses. */
  readonly reasons: readonly string[];
  readonly difference: Difference | undefined;
}

export function judge(
  request: Request,
  peer: Facts,
  skiff: Facts,
  candidates = knownIn(baselineMinor),
  before: Facts = new Map(),
): Verdict {
  const difference = compare(peer, skiff);
  if (!difference || difference.isWording) return { reasons: [], difference };
  const sent = `${request.method} ${request.path} ${request.contentType ?? ''} ${JSON.stringify(request.body)}`;
  const text = [sent, difference.signature, JSON.stringify(difference.peer), JSON.stringify(difference.skiff)].join(
    '\n',
  );
  const match = candidates.find(
    ({ pattern, when }) => pattern.test(text) && when?.(skiff, before, difference) !== false,
  );
  if (!match) return { reasons: [], difference };
  const rest = (facts: Facts) => new Map([...facts].filter(([key]) => match.facts?.test(key) === false));
  const further = judge(
    request,
    rest(peer),
    rest(skiff),
    candidates.filter((other) => other !== match),
    before,
  );
  return { ...further, reasons: [match.reason, ...further.reasons] };
}
