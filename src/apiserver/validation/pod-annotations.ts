import type { AppArmorProfile, Container, Pod, PodSpec, SeccompProfile, Toleration } from '../../api/core/v1.gen.ts';
import { model } from '../../api/model.ts';
import { checkTolerations } from '../../api/validation/pod-scheduling.ts';
import { checkDescendingPath, type FieldErrorList } from '../../api/validation/values.ts';
import { DecodeError, decode } from '../../schema/decode.ts';
import { fieldErrors, Path } from '../../schema/field-error.ts';
import { kindOf } from '../../schema/go-type-names.ts';
import { jsonSyntaxError } from '../../schema/json-syntax.ts';
import { quote } from '../../schema/quote.ts';

type Annotations = Readonly<Record<string, string>>;

const MIRROR = 'kubernetes.io/config.mirror';
const TOLERATIONS = 'scheduler.alpha.kubernetes.io/tolerations';
const DELETION_COST = 'controller.kubernetes.io/pod-deletion-cost';
const SECCOMP_POD = 'seccomp.security.alpha.kubernetes.io/pod';
const SECCOMP_CONTAINER = 'container.seccomp.security.alpha.kubernetes.io/';
const APPARMOR = 'container.apparmor.security.beta.kubernetes.io/';
const LOCALHOST = 'localhost/';

/** Where a pod has them. */
export const ANNOTATIONS = Path.of('metadata', 'annotations');
const kinds = ['initContainers', 'containers', 'ephemeralContainers'] as const;

/** Annotations of pods that mean something to Kubernetes, most of them from before there were fields for it. */
export function checkPodAnnotations(annotations: Annotations, spec: PodSpec, path: Path, found: FieldErrorList): void {
  const mirror = annotations[MIRROR];
  if (mirror !== undefined && !spec.nodeName) {
    const why = 'must set spec.nodeName if mirror pod annotation is set';
    found.push(fieldErrors.invalid(path.key(MIRROR), mirror, why));
  }
  const tolerations = annotations[TOLERATIONS] ? readTolerations(annotations[TOLERATIONS]) : [];
  if (typeof tolerations === 'string') found.push(fieldErrors.invalid(path, TOLERATIONS, tolerations));
  else checkTolerations(tolerations, path.child(TOLERATIONS), found);
  const cost = annotations[DELETION_COST];
  if (cost !== undefined && !isCost(cost)) {
    found.push(fieldErrors.invalid(path.key(DELETION_COST), cost, 'must be a 32bit integer'));
  }
  const keys = Object.keys(annotations).filter(namesProfile);
  if (keys.length === 0) return;
  if (SECCOMP_POD in annotations) checkSeccomp(annotations[SECCOMP_POD] ?? '', path.child(SECCOMP_POD), found);
  for (const key of keys) {
    if (key.startsWith(SECCOMP_CONTAINER)) checkSeccomp(annotations[key] ?? '', path.child(key), found);
  }
  for (const key of keys) {
    if (key.startsWith(APPARMOR)) checkAppArmor(key, annotations[key] ?? '', spec, path.key(key), found);
  }
}

/** Nothing goes by these any more, but they must be right. The answer may be what is wrong. */
function readTolerations(text: string): readonly Toleration[] | string {
  const wrong = jsonSyntaxError(text);
  if (wrong !== undefined) return wrong;
  const list: unknown = JSON.parse(text) ?? [];
  if (!Array.isArray(list)) return `json: cannot unmarshal ${kindOf(list)} into Go value of type []core.Toleration`;
  const type = model.type('core/v1.Toleration');
  try {
    return list.map((item) => decode(type, item, { defaults: false }).object);
  } catch (error) {
    if (error instanceof DecodeError) return error.message;
    throw error;
  }
}

/** A negative one may have leading zeros: `+1` and `007` are not what Kubernetes would write, and refused. */
const isCost = (text: string): boolean =>
  /^(?:0|[1-9][0-9]*|-[0-9]+)$/.test(text) && Number(text) >= -(2 ** 31) && Number(text) < 2 ** 31;

function checkSeccomp(value: string, path: Path, found: FieldErrorList): void {
  if (value === 'runtime/default' || value === 'docker/default' || value === 'unconfined') return;
  if (value.startsWith(LOCALHOST)) checkDescendingPath(value.slice(LOCALHOST.length), path, found);
  else found.push(fieldErrors.invalid(path, value, 'must be a valid seccomp profile'));
}

function checkAppArmor(key: string, value: string, spec: PodSpec, path: Path, found: FieldErrorList): void {
  const name = key.slice(APPARMOR.length);
  if (!kinds.some((kind) => spec[kind]?.some((container) => container.name === name))) {
    found.push(fieldErrors.invalid(path, name, 'container not found'));
  }
  if (value === '' || value === 'runtime/default' || value === 'unconfined' || value.startsWith(LOCALHOST)) return;
  found.push(fieldErrors.invalid(path, value, `invalid AppArmor profile name: ${quote(value)}`));
}

const namesProfile = (key: string): boolean =>
  key === SECCOMP_POD || key.startsWith(SECCOMP_CONTAINER) || key.startsWith(APPARMOR);

type Secured = Pick<Container, 'name' | 'securityContext'>;

/** Where annotation and field both name a profile, they name the same. */
export function checkProfilesMatch(annotations: Annotations, spec: PodSpec, path: Path, found: FieldErrorList): void {
  if (spec.os?.name === 'windows' || !Object.keys(annotations).some(namesProfile)) return;
  checkSeccompMatch(annotations, spec, path, found);
  for (const kind of kinds) {
    spec[kind]?.forEach(({ name, securityContext }: Secured, i: number) => {
      const profile = securityContext?.appArmorProfile ?? spec.securityContext?.appArmorProfile;
      const annotation = annotations[APPARMOR + name];
      if (!profile || annotation === undefined) return;
      const at = path.child(kind).index(i).child('securityContext', 'appArmorProfile');
      checkMatch(annotation, profile, ['runtime/default'], 'apparmor', at, found);
    });
  }
}

function checkSeccompMatch(annotations: Annotations, spec: PodSpec, path: Path, found: FieldErrorList): void {
  const defaults = ['runtime/default', 'docker/default'];
  const profile = spec.securityContext?.seccompProfile;
  const annotation = annotations[SECCOMP_POD];
  if (profile && annotation !== undefined) {
    checkMatch(annotation, profile, defaults, 'seccomp', path.child('securityContext', 'seccompProfile'), found);
  }
  for (const kind of kinds) {
    spec[kind]?.forEach(({ name, securityContext }: Secured, i: number) => {
      const own = securityContext?.seccompProfile;
      const given = annotations[SECCOMP_CONTAINER + name];
      if (!own || given === undefined) return;
      const at = path.child(kind).index(i).child('securityContext', 'seccompProfile');
      checkMatch(given, own, defaults, 'seccomp', at, found);
    });
  }
}

function checkMatch(
  annotation: string,
  { type, localhostProfile }: AppArmorProfile | SeccompProfile,
  defaults: readonly string[],
  what: string,
  path: Path,
  found: FieldErrorList,
): void {
  const types = `${what} type in annotation and field must match`;
  const same =
    type === 'Unconfined'
      ? annotation === 'unconfined'
      : type === 'RuntimeDefault'
        ? defaults.includes(annotation)
        : type !== 'Localhost' || annotation.startsWith(LOCALHOST);
  if (!same) found.push(fieldErrors.forbidden(path.child('type'), types));
  else if (type === 'Localhost' && annotation.slice(LOCALHOST.length) !== localhostProfile) {
    const why = `${what} profile in annotation and field must match`;
    found.push(fieldErrors.forbidden(path.child('localhostProfile'), why));
  }
}

/** What an update may not do to them. */
export function checkAnnotationUpdates(pod: Pod, old: Pod, found: FieldErrorList): void {
  const now = pod.metadata.annotations ?? {};
  const before = old.metadata.annotations ?? {};
  for (const [key, value] of Object.entries(before)) {
    if (now[key] === value) continue;
    if (key.startsWith(APPARMOR)) {
      found.push(fieldErrors.forbidden(ANNOTATIONS.key(key), 'may not remove or update AppArmor annotations'));
    }
    if (key === MIRROR) {
      found.push(fieldErrors.forbidden(ANNOTATIONS.key(key), 'may not remove or update mirror pod annotation'));
    }
  }
  for (const key of Object.keys(now)) {
    if (key in before) continue;
    if (key.startsWith(APPARMOR))
      found.push(fieldErrors.forbidden(ANNOTATIONS.key(key), 'may not add AppArmor annotations'));
    if (key === MIRROR) found.push(fieldErrors.forbidden(ANNOTATIONS.key(key), 'may not add mirror pod annotation'));
  }
  checkPodAnnotations(now, pod.spec, ANNOTATIONS, found);
}

/** Pods that their kubelet runs from a file. */
export const isMirror = (pod: Pod): boolean => pod.metadata.annotations?.[MIRROR] !== undefined;
