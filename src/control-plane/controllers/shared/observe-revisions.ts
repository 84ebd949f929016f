import type { ControllerRevision } from '../../../kube/api/apps/v1.gen.ts';
import { controllerOf } from '../../../kube/api/machinery/owner-references.ts';
import type { KubeObject } from '../../../kube/api/machinery/resource.ts';
import { controlledBy, resolveControllerRef } from '../../../kube/client/controller-ref.ts';
import type { Informer } from '../../../kube/client/informer.ts';
import { deepEqual } from '../../../kube/schema/json/equal.ts';
import { byRevision } from './revisions.ts';

/**
 * A sync with a stale cache can give two revisions one number, or leave the current one behind another. So a tie or a new
 * latest revision wakes the owner. A copy of a revision must not: Kubernetes' conformance test expects it to stay.
 * A deleted revision wakes it too, while its status still says which hash the template had.
 */
export function observeRevisions<O extends KubeObject>(
  revisions: Informer<ControllerRevision>,
  owners: Informer<O>,
  wake: (owner: O) => void,
): () => void {
  const ownerOf = (revision: ControllerRevision) =>
    resolveControllerRef(owners, revision.metadata.namespace ?? '', controllerOf(revision));
  const onDelete = (revision: ControllerRevision) => {
    const owner = ownerOf(revision);
    if (owner) wake(owner);
  };
  const onChange = (revision: ControllerRevision) => {
    const owner = ownerOf(revision);
    if (!owner) return;
    const others = controlledBy(revisions, owner).filter((other) => other.metadata.uid !== revision.metadata.uid);
    const isTied = others.some((other) => byRevision(other, revision) === 0);
    const isLatest = others.length > 0 && others.every((other) => byRevision(other, revision) < 0);
    if (isTied || (isLatest && !others.some(({ data }) => deepEqual(data, revision.data)))) wake(owner);
  };
  return revisions.addHandler({ onAdd: onChange, onUpdate: (_, revision) => onChange(revision), onDelete });
}
