/** Turns the errors of a kind's rules, which describe 1.36, into those of 1.37 and 1.38. */

import { isAvailable, type VersionAndGates } from '../../../kube/api/feature-gates.ts';
import type { KubeObject } from '../../../kube/api/machinery/resource.ts';
import type { Write } from '../../../kube/api/validation/rules.ts';
import { type FieldError, isFull } from '../../../kube/schema/errors/field-error.ts';
import type { Minor } from '../../../lib/kubernetes-version.ts';
import type { ServedResource } from '../interfaces/core.ts';
import { reservedNameErrors } from './admission/static-names.ts';
import { changedErrors } from './changed-errors.ts';
import { delegationErrors } from './workloads/delegation.ts';

export function errorsOfVersion(
  found: readonly FieldError[],
  { custom, group, data: { kind } }: ServedResource,
  write: Write<KubeObject>,
  version: VersionAndGates,
): readonly FieldError[] {
  const { minor } = version;
  if (minor < 37 || custom) return found;
  const added = minor >= 38 ? delegationErrors(kind, write) : [];
  if (group === 'admissionregistration.k8s.io' && !write.old) added.push(...reservedNameErrors(write.object));
  // Validation stops at a full list, so dropping its errors could hide others.
  if (found.length === 0 || isFull(found)) return added.length === 0 ? found : [...found, ...added];
  const changes = changedErrors().filter((change) => isAvailable(change, version) && (change.kind ?? kind) === kind);
  const changed = (error: FieldError) => {
    const change = changes.find(({ field, text }) => field.test(error.field) && error.body.includes(text));
    return change ? (change.to(error, write) ?? []) : error;
  };
  return [...found.flatMap(changed), ...added];
}

const MASTER = /(?<=: |\bis )use "node-role\.kubernetes\.io\/control-plane" instead$/;

export const warningOfVersion = (text: string, minor: Minor): string =>
  minor >= 38 ? text.replace(MASTER, 'deprecated since v1.20; $&') : text;
