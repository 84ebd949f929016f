/** From 1.38, two annotations hand a workload's scheduling to a Workload. They come as a pair, and cannot change. */
import type { KubeObject } from '../../../../kube/api/machinery/resource.ts';
import { IMMUTABLE } from '../../../../kube/api/validation/constraints.ts';
import type { Write } from '../../../../kube/api/validation/rules.ts';
import { type FieldError, fieldErrors, Path } from '../../../../kube/schema/errors/field-error.ts';
import { isJsonObject } from '../../../../kube/schema/json/json.ts';

type Annotations = Readonly<Record<string, unknown>>;

const pair = ['scheduling.k8s.io/workload-name', 'scheduling.k8s.io/group-template-name'];

const immutableByKind: ReadonlyMap<string, readonly string[]> = new Map([
  ['Deployment', pair],
  ['ReplicaSet', pair],
  ['Job', [...pair, 'scheduling.k8s.io/parent-compositepodgroup']],
]);

const own = ['metadata', 'annotations'];
const ofJobTemplate = ['spec', 'jobTemplate', ...own];

function annotationsAt(object: KubeObject, steps: readonly string[]): Annotations {
  const found = steps.reduce<unknown>((value, name) => (isJsonObject(value) ? value[name] : undefined), object);
  return isJsonObject(found) ? found : {};
}

function incomplete(annotations: Annotations, path: Path): FieldError[] {
  if (!pair.some((key) => key in annotations)) return [];
  const why = `must be set to a non-empty value when ${pair.join(' or ')} is set`;
  return pair.filter((key) => !annotations[key]).map((key) => fieldErrors.required(path.key(key), why));
}

export function delegationErrors(kind: string, { object, old }: Write<KubeObject>): FieldError[] {
  const keys = kind === 'CronJob' ? pair : immutableByKind.get(kind);
  if (!keys) return [];
  const steps = kind === 'CronJob' ? ofJobTemplate : own;
  const path = Path.of(steps.join('.'));
  const annotations = annotationsAt(object, steps);
  if (!old) return incomplete(annotations, path);
  const before = annotationsAt(old, steps);
  const changed = keys.filter((key) => annotations[key] !== before[key]);
  if (kind === 'CronJob') return changed.length > 0 ? incomplete(annotations, path) : [];
  return changed.map((key) => fieldErrors.invalid(path.key(key), annotations[key] ?? '', IMMUTABLE));
}
