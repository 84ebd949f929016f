import type { KubeObject } from '../../../kube/api/machinery/resource.ts';
import { keyOf } from '../../../kube/client/store.ts';
import type { ListParameters, ServedResource } from '../interfaces/core.ts';
import { compileSelection } from './selection.ts';

/** Applies a list's selectors to objects that are not in the store, and sorts them by namespace and name. */
export function selectComputed<
  T extends { readonly metadata: Pick<KubeObject['metadata'], 'name' | 'namespace' | 'labels'> },
>(resource: ServedResource, namespace: string, parameters: ListParameters, objects: readonly T[]): T[] {
  const selection = compileSelection(resource, namespace, '', parameters);
  const matches = (object: T) =>
    selection.matches({
      object,
      key: resource.prefix + keyOf(object),
      labels: object.metadata.labels ?? {},
      fields: () => ({}),
    });
  return objects.filter(matches).sort((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1));
}
