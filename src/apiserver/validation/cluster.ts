import type { Namespace, Node } from '../../api/core/v1.gen.ts';
import { labelValueProblems } from '../../api/names.ts';
import { checkTaintEffect } from '../../api/validation/pod-scheduling.ts';
import { checkQuantity } from '../../api/validation/resources.ts';
import { BAD_CIDR, checkQualifiedName, type FieldErrorList } from '../../api/validation/values.ts';
import { fieldErrors, Path } from '../../schema/field-error.ts';
import { quote } from '../../schema/quote.ts';
import { finalizerNameProblem } from '../metadata/object-meta.ts';
import { checkCidr, cidrProblem } from './addresses.ts';

const SPEC = Path.of('spec');
const STATUS = Path.of('status');

export function validateNamespace({ spec }: Namespace): FieldErrorList {
  return (spec.finalizers ?? []).flatMap((finalizer) => finalizerProblems(finalizer, SPEC.child('finalizers')));
}

/** On their way out, namespaces lose one finalizer after the other. */
export const validateNamespaceFinalizers = ({ spec }: Namespace): FieldErrorList =>
  (spec.finalizers ?? []).flatMap((finalizer, i) => finalizerProblems(finalizer, SPEC.child('finalizers').index(i)));

function finalizerProblems(finalizer: string, path: Path): FieldErrorList {
  const found: FieldErrorList = [];
  checkQualifiedName(finalizer, path, found);
  const why = finalizerNameProblem(finalizer);
  if (why !== undefined) found.push(fieldErrors.invalid(path, finalizer, why));
  return found;
}

const featurePattern = /^[A-Z][A-Za-z0-9]*(\/[A-Za-z0-9]+)*$/;

/** What may be written of a node, by whoever registers it. */
export function validateNode({ spec, status }: Node): FieldErrorList {
  const found: FieldErrorList = [];
  checkTaints(spec, found);
  checkResources(status, found);
  checkPodCidrs(podCidrs(spec), found);
  checkFeatures(status.declaredFeatures ?? [], STATUS.child('declaredFeatures'), found);
  return found;
}

function checkTaints({ taints }: Node['spec'], found: FieldErrorList): void {
  const seen = new Set<string>();
  for (const [i, { key, value, effect, timeAdded }] of (taints ?? []).entries()) {
    const at = Path.of('metadata', 'taints').index(i);
    checkQualifiedName(key, at.child('key'), found);
    const problems = labelValueProblems(value ?? '');
    if (problems.length > 0) found.push(fieldErrors.invalid(at.child('value'), value, problems.join(';')));
    if (!effect) found.push(fieldErrors.required(at.child('effect')));
    else checkTaintEffect(effect, at.child('effect'), found);
    const pair = `${key}/${effect}`;
    if (seen.has(pair)) {
      const shown = { Key: key, Value: value ?? '', Effect: effect, TimeAdded: timeAdded ?? null };
      const { body, ...error } = fieldErrors.duplicate(at, shown);
      found.push({ ...error, body: `${body}: taints must be unique by key and effect pair` });
    }
    seen.add(pair);
  }
}

function checkResources(status: Node['status'], found: FieldErrorList): void {
  for (const list of ['capacity', 'allocatable'] as const) {
    for (const [name, amount] of Object.entries(status[list] ?? {})) {
      checkQuantity(name, amount, STATUS.child(list, name), found);
    }
  }
}

/** One of each family. */
function checkPodCidrs(cidrs: readonly string[], found: FieldErrorList): void {
  const path = SPEC.child('podCIDRs');
  for (const [i, cidr] of cidrs.entries()) checkCidr(cidr, path.index(i), found);
  if (cidrs.length < 2) return;
  const families = new Set(cidrs.map((cidr) => cidr.includes(':')));
  const bad = cidrs.find((cidr) => cidrProblem(cidr) === BAD_CIDR);
  if (bad !== undefined) {
    const error = `invalid CIDR[${cidrs.indexOf(bad)}]: ${bad} (invalid CIDR address: ${bad})`;
    found.push(fieldErrors.internal(path, `invalid PodCIDRs. failed to check with dual stack with error:${error}`));
  }
  if (bad !== undefined || families.size < 2 || cidrs.length > 2) {
    found.push(fieldErrors.invalid(path, cidrs, 'may specify no more than one CIDR for each IP family'));
  }
  for (const [i, cidr] of cidrs.entries()) {
    if (cidrs.indexOf(cidr) < i) found.push(fieldErrors.duplicate(path.index(i), cidr));
  }
}

function checkFeatures(features: readonly string[], path: Path, found: FieldErrorList): void {
  for (const [i, feature] of features.entries()) {
    const problem = featureProblem(feature);
    if (problem !== undefined) {
      found.push(fieldErrors.invalid(path.index(i), feature, `invalid feature name ${quote(feature)}: ${problem}`));
    }
    const next = features[i + 1];
    if (next === undefined) continue;
    if (feature === next) found.push(fieldErrors.duplicate(path.index(i + 1), next));
    else if (feature > next) {
      found.push(fieldErrors.invalid(path.index(i + 1), next, 'list must be sorted alphabetically'));
    }
  }
}

function featureProblem(feature: string): string | undefined {
  if (Buffer.byteLength(feature) > 253) return 'must be no more than 253 characters';
  return featurePattern.test(feature)
    ? undefined
    : "must start with an UpperCamelCase segment, with subsequent segments separated by '/' (e.g., MyFeature or MyFeature/mySubFeature), and contain only alphanumeric characters and slashes";
}

/** podCIDR is the older field, and has its way. */
const podCidrs = ({ podCIDR, podCIDRs }: Node['spec']): readonly string[] =>
  podCIDR && podCIDRs?.[0] !== podCIDR ? [podCIDR] : (podCIDRs ?? []);

export function validateNodeUpdate(node: Node, old: Node): FieldErrorList {
  // Kubernetes looks twice at all but the ranges of addresses.
  return [...validateNode(node), ...validateNodeStatusUpdate(node, old)];
}

/** What a kubelet tells of its node. */
export function validateNodeStatusUpdate({ spec, status }: Node, old: Node): FieldErrorList {
  const found: FieldErrorList = [];
  checkResources(status, found);
  const addresses = new Set<string>();
  for (const [i, { type, address }] of (status.addresses ?? []).entries()) {
    const key = JSON.stringify([type, address]);
    if (addresses.has(key)) {
      found.push(fieldErrors.duplicate(STATUS.child('addresses').index(i), { Type: type, Address: address }));
    }
    addresses.add(key);
  }
  const before = podCidrs(old.spec);
  const now = podCidrs(spec);
  // Once for each that has changed, where none has come or gone.
  const changes = before.length === now.length ? before.filter((cidr, i) => cidr !== now[i]).length : 1;
  for (let i = 0; i < changes && before.length > 0; i++) {
    const why = 'node updates may not change podCIDR except from "" to valid';
    found.push(fieldErrors.forbidden(SPEC.child('podCIDRs'), why));
  }
  if (old.spec.providerID && spec.providerID !== old.spec.providerID) {
    const why = 'node updates may not change providerID except from "" to valid';
    found.push(fieldErrors.forbidden(SPEC.child('providerID'), why));
  }
  checkTaints(spec, found);
  if ((spec.externalID ?? '') !== (old.spec.externalID ?? '')) {
    found.push(fieldErrors.forbidden(SPEC.child('externalID'), 'may not be updated'));
  }
  checkFeatures(status.declaredFeatures ?? [], STATUS.child('declaredFeatures'), found);
  return found;
}

/** A namespace's phase follows from whether it is being deleted. */
export function validateNamespaceStatusUpdate({ metadata, status }: Namespace): FieldErrorList {
  const phase = metadata.deletionTimestamp ? 'Terminating' : 'Active';
  if (status.phase === phase) return [];
  const empty = phase === 'Active' ? 'empty' : 'not empty';
  const why = `may only be '${phase}' if \`deletionTimestamp\` is ${empty}`;
  return [fieldErrors.invalid(STATUS.child('Phase'), status.phase ?? '', why)];
}
