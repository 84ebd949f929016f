import type { Container, EphemeralContainer, NodeAffinity, Pod, PodSpec, Toleration } from '../../api/core/v1.gen.ts';
import { checkTolerations } from '../../api/validation/pod-scheduling.ts';
import { type FieldErrorList, inclusiveRange } from '../../api/validation/values.ts';
import { deepEqual } from '../../schema/equal.ts';
import { fieldErrors, Path } from '../../schema/field-error.ts';
import { quote } from '../../schema/quote.ts';
import { goValue } from './go-value.ts';
import {
  ANNOTATIONS,
  checkAnnotationUpdates,
  checkPodAnnotations,
  checkProfilesMatch,
  isMirror,
} from './pod-annotations.ts';
import { checkImagePadding } from './pod-containers.ts';
import { checkPodSpec } from './pod-spec.ts';
import { ephemeralContainerDiff, podSpecDiff } from './spec-diff.ts';

const SPEC = Path.of('spec');
const MAX_INT32 = 2 ** 31 - 1;

const lasting = ['containers', 'initContainers'] as const;

/** Whatever is wrong with a pod, new or old. */
export function checkPod(pod: Pod, found: FieldErrorList): void {
  const { name, annotations } = pod.metadata;
  if (annotations) checkPodAnnotations(annotations, pod.spec, ANNOTATIONS, found);
  checkPodSpec(pod.spec, { kind: 'pod', name, isMirror: isMirror(pod) }, SPEC, found);
  if (!pod.spec.serviceAccountName) {
    pod.spec.volumes?.forEach(({ projected }, i) => {
      projected?.sources?.forEach(({ serviceAccountToken }, j) => {
        if (!serviceAccountToken) return;
        const at = SPEC.child('volumes').index(i).child('projected', 'sources').index(j).child('serviceAccountToken');
        found.push(fieldErrors.forbidden(at, 'must not be specified when serviceAccountName is not set'));
      });
    });
  }
  for (const kind of lasting) {
    pod.spec[kind]?.forEach(({ image }, i) => {
      checkImagePadding(image, SPEC.child(kind).index(i), found);
    });
  }
}

export function validatePod(pod: Pod): FieldErrorList {
  const found: FieldErrorList = [];
  checkPod(pod, found);
  if (pod.spec.ephemeralContainers?.length) {
    found.push(fieldErrors.forbidden(SPEC.child('ephemeralContainers'), 'cannot be set on create'));
  }
  if (pod.spec.nodeName && pod.spec.schedulingGates?.length) {
    const why = 'cannot be set until all schedulingGates have been cleared';
    found.push(fieldErrors.forbidden(SPEC.child('nodeName'), why));
  }
  if (pod.metadata.annotations) checkProfilesMatch(pod.metadata.annotations, pod.spec, SPEC, found);
  return found;
}

const updatable = [
  '`spec.containers[*].image`',
  '`spec.initContainers[*].image`',
  '`spec.activeDeadlineSeconds`',
  '`spec.tolerations` (only additions to existing tolerations)',
  '`spec.terminationGracePeriodSeconds` (allow it to be set to 1 if it was previously negative)',
].join(',');

/** Of a pod's spec little can be changed once it is there. */
export function validatePodUpdate(pod: Pod, old: Pod): FieldErrorList {
  const found: FieldErrorList = [];
  if (deepEqual(pod.spec, old.spec)) {
    // The spec was judged when it came. Annotations are judged twice, as they are with a new spec.
    checkPodAnnotations(pod.metadata.annotations ?? {}, pod.spec, ANNOTATIONS, found);
    checkAnnotationUpdates(pod, old, found);
    return found;
  }
  checkPod(pod, found);
  checkAnnotationUpdates(pod, old, found);
  for (const kind of ['containers', 'initContainers'] as const) {
    if ((pod.spec[kind]?.length ?? 0) !== (old.spec[kind]?.length ?? 0)) {
      found.push(fieldErrors.forbidden(SPEC.child(kind), 'pod updates may not add or remove containers'));
      return found;
    }
    // Kubernetes asks twice for these.
    for (const [i, { image = '' }] of (pod.spec[kind] ?? []).entries()) {
      if (image === '') found.push(fieldErrors.required(SPEC.child(kind).index(i).child('image')));
      checkImagePadding(image, SPEC.child(kind).index(i), found);
    }
  }
  if (!checkDeadline(pod.spec.activeDeadlineSeconds, old.spec.activeDeadlineSeconds, found)) return found;
  checkAddedTolerations(pod.spec.tolerations ?? [], old.spec.tolerations ?? [], found);
  const gates = new Map((pod.spec.schedulingGates ?? []).map(({ name }, i) => [name, i]));
  for (const { name } of old.spec.schedulingGates ?? []) gates.delete(name);
  for (const [name, i] of gates) {
    const why = `only deletion is allowed, but found new scheduling gate '${name}'`;
    found.push(fieldErrors.forbidden(SPEC.child('schedulingGates').index(i).child('name'), why));
  }
  const rest = asBefore(pod.spec, old.spec, found);
  if (!deepEqual(rest, old.spec)) {
    const why = `pod updates may not change fields other than ${updatable}\n${podSpecDiff(old.spec, rest)}`;
    found.push(fieldErrors.forbidden(SPEC, why));
  }
  return found;
}

/** It may be set, and lowered. False when nothing else is worth looking at. */
function checkDeadline(now: number | undefined, before: number | undefined, found: FieldErrorList): boolean {
  const at = SPEC.child('activeDeadlineSeconds');
  if (now !== undefined) {
    if (now < 0 || now > MAX_INT32) {
      found.push(fieldErrors.invalid(at, now, inclusiveRange(0, MAX_INT32)));
      return false;
    }
    if (before !== undefined && before < now) {
      found.push(fieldErrors.invalid(at, now, 'must be less than or equal to previous value'));
      return false;
    }
  } else if (before !== undefined) {
    found.push(fieldErrors.invalid(at, null, 'must not update from a positive integer to nil value'));
  }
  return true;
}

function checkAddedTolerations(now: readonly Toleration[], before: readonly Toleration[], found: FieldErrorList): void {
  const at = SPEC.child('tolerations');
  const untimed = ({ tolerationSeconds: _, ...rest }: Toleration) => rest;
  if (!before.every((old) => now.some((toleration) => deepEqual(untimed(toleration), untimed(old))))) {
    const why = 'existing toleration can not be modified except its tolerationSeconds';
    found.push(fieldErrors.forbidden(at, why));
    return;
  }
  checkTolerations(now, at, found);
}

/** The new spec with everything that may be changed put back. */
function asBefore(spec: PodSpec, old: PodSpec, found: FieldErrorList): PodSpec {
  const images = (now: readonly Container[] | undefined, before: readonly Container[] | undefined) =>
    now?.map((container, i) => ({ ...container, image: before?.[i]?.image }));
  const grace = old.terminationGracePeriodSeconds;
  const relaxed = grace !== undefined && grace < 0 && spec.terminationGracePeriodSeconds === 1;
  const rest: PodSpec = {
    ...spec,
    containers: images(spec.containers, old.containers) ?? [],
    initContainers: images(spec.initContainers, old.initContainers),
    activeDeadlineSeconds: old.activeDeadlineSeconds,
    schedulingGates: old.schedulingGates,
    tolerations: old.tolerations,
    terminationGracePeriodSeconds: relaxed ? grace : spec.terminationGracePeriodSeconds,
  };
  return old.schedulingGates?.length ? gatedAsBefore(rest, old, found) : rest;
}

/** As long as a pod is gated, its choice of nodes can be narrowed. */
function gatedAsBefore(spec: PodSpec, old: PodSpec, found: FieldErrorList): PodSpec {
  const kept = Object.entries(old.nodeSelector ?? {}).every(([key, value]) => spec.nodeSelector?.[key] === value);
  if (!kept) {
    const why = 'only additions to spec.nodeSelector are allowed (no mutations or deletions)';
    found.push(fieldErrors.invalid(SPEC.child('nodeSelector'), spec.nodeSelector ?? null, why));
  }
  const before = old.affinity?.nodeAffinity;
  const now = spec.affinity?.nodeAffinity;
  const munged = { ...spec, nodeSelector: old.nodeSelector };
  if (deepEqual(now, before)) return munged;
  if (before) checkNarrowed(now, before, found);
  const { nodeAffinity: _, ...others } = spec.affinity ?? {};
  const affinity = { ...others, ...(before && { nodeAffinity: before }) };
  return { ...munged, affinity: Object.keys(affinity).length > 0 || old.affinity ? affinity : undefined };
}

function checkNarrowed(now: NodeAffinity | undefined, before: NodeAffinity, found: FieldErrorList): void {
  const required = 'requiredDuringSchedulingIgnoredDuringExecution';
  const then = before[required]?.nodeSelectorTerms ?? [];
  const terms = now?.[required]?.nodeSelectorTerms ?? [];
  if (then.length === 0) return;
  const at = SPEC.child('affinity', 'nodeAffinity', required, 'nodeSelectorTerms');
  if (terms.length !== then.length) {
    const shown = now?.[required] ? terms.map((term) => goValue('NodeSelectorTerm', term)) : null;
    found.push(
      fieldErrors.invalid(at, shown, 'no additions/deletions to non-empty NodeSelectorTerms list are allowed'),
    );
    return;
  }
  for (const [i, old] of then.entries()) {
    const { matchExpressions = [], matchFields = [] } = terms[i] ?? {};
    const empty = !old.matchExpressions?.length && !old.matchFields?.length;
    const onlyAdds = empty
      ? matchExpressions.length + matchFields.length === 0
      : (old.matchExpressions ?? []).every((one, j) => deepEqual(one, matchExpressions[j])) &&
        (old.matchFields ?? []).every((one, j) => deepEqual(one, matchFields[j]));
    if (onlyAdds) continue;
    const why = 'only additions are allowed (no mutations or deletions)';
    found.push(fieldErrors.invalid(at.index(i), goValue('NodeSelectorTerm', terms[i]), why));
  }
}

/** Debugging containers can be added, and that is all. */
export function validateEphemeralContainersUpdate(pod: Pod, old: Pod): FieldErrorList {
  const found: FieldErrorList = [];
  const at = SPEC.child('ephemeralContainers');
  checkPod(pod, found);
  checkAnnotationUpdates(pod, old, found);
  if (isMirror(old)) {
    return [fieldErrors.forbiddenWhole('static pods do not support ephemeral containers')];
  }
  const now = new Map((pod.spec.ephemeralContainers ?? []).map((c): [string, EphemeralContainer] => [c.name, c]));
  for (const before of old.spec.ephemeralContainers ?? []) {
    const after = now.get(before.name);
    if (!after) {
      found.push(fieldErrors.forbidden(at, `existing ephemeral containers ${quote(before.name)} may not be removed\n`));
    } else if (!deepEqual(after, before)) {
      const why = `existing ephemeral containers ${quote(before.name)} may not be changed\n`;
      found.push(fieldErrors.forbidden(at, why + ephemeralContainerDiff(before, after)));
    }
  }
  return found;
}
