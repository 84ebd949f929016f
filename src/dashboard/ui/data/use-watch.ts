import { useLayoutEffect, useMemo, useReducer } from 'preact/hooks';
import { isKind } from '../../../api/machinery/object-ref.ts';
import type { KubeObject, ResourceType } from '../../../api/machinery/resource.ts';
import type { Column, Failure, Views, WatchUpdate } from '../../model/protocol.ts';
import { resourcePath } from './cluster.ts';
import { context } from './location.ts';
import { subscribe } from './streams.ts';

export interface Filter {
  /** Default: all namespaces. */
  readonly namespace?: string;
  readonly labelSelector?: string;
  readonly fieldSelector?: string;
}

/** A live collection. It changes in place, and `version` counts the changes. */
export class Collection<T> {
  readonly items = new Map<string, T>();
  columns: readonly Column[] = [];
  /** Whether a list has completed. */
  loaded = false;
  failure: Failure | undefined;
  version = 0;
  #unseen: Set<string> | undefined;

  apply({ state, columns, changes = [], failure }: WatchUpdate<T>): void {
    this.version++;
    this.failure = failure;
    this.columns = columns ?? this.columns;
    // Rows stay through an outage, but not after access is lost.
    if (failure && [403, 404].includes(failure.code)) this.items.clear();
    if (state === 'listing') this.#unseen = new Set(this.items.keys());
    for (const [key, item] of changes) {
      this.#unseen?.delete(key);
      if (item === null) this.items.delete(key);
      else this.items.set(key, item);
    }
    if (state !== 'live') return;
    for (const key of this.#unseen ?? []) this.items.delete(key);
    this.#unseen = undefined;
    this.loaded = true;
  }
}

/** Returns a function that renders the component at once, and then at most every `ms`. */
export function useThrottledRender(ms: number): () => void {
  const [, render] = useReducer<number, void>((count) => count + 1, 0);
  return useMemo(() => {
    let [waiting, due] = [false, false];
    const run = () => {
      due = waiting;
      if (waiting) return;
      waiting = true;
      render();
      setTimeout(() => {
        waiting = false;
        if (due) run();
      }, ms);
    };
    return run;
  }, [ms]);
}

/** Watches several resources. An undefined type, as `findResource` gives for a kind that is not served, is empty. */
export function useWatches<V extends keyof Views>(
  view: V,
  types: readonly (ResourceType | undefined)[],
  { namespace = '', labelSelector, fieldSelector }: Filter = {},
  renderMs = 250,
): readonly Collection<Views[V]>[] {
  const render = useThrottledRender(renderMs);
  const paths = types.map((type) => type && resourcePath(type, namespace));
  const key = JSON.stringify([context.value, view, paths, labelSelector, fieldSelector]);
  const collections = useMemo(() => paths.map(() => new Collection<Views[V]>()), [key]);
  useLayoutEffect(() => {
    const stops = collections.map((collection, i) => {
      const path = paths[i];
      if (!path) return collection.apply({ state: 'live' });
      return subscribe(
        { type: 'watch', context: context.value, view, path, labelSelector, fieldSelector },
        (update) => {
          collection.apply(update);
          render();
        },
      );
    });
    return () => {
      for (const stop of stops) stop?.();
    };
  }, [collections]);
  return collections;
}

/** Watches Table rows, digests or whole objects of a resource. */
export function useWatch<V extends keyof Views>(
  view: V,
  type: ResourceType | undefined,
  filter?: Filter,
): Collection<Views[V]> {
  return useWatches(view, [type], filter)[0] ?? new Collection();
}

export interface Objects<T> {
  readonly items: readonly T[];
  readonly loaded: boolean;
  readonly failure: Failure | undefined;
}

/** Watches the objects of a resource. */
export function useObjects<T extends KubeObject>(type: ResourceType<T> | undefined, filter?: Filter): Objects<T> {
  const collection = useWatch('object', type, filter);
  const items = useMemo(
    () => [...collection.items.values()].filter((one): one is T => !!type && isKind(one, type)),
    [collection, collection.version],
  );
  return { items, loaded: collection.loaded, failure: collection.failure };
}

/** A field selector for one value. */
export const fieldIs = (field: string, value: string): string => `${field}=${value.replace(/[\\,=]/g, '\\$&')}`;
