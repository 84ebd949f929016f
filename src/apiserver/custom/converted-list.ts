import type { Reader } from '../cache/reader.ts';
import { splitSelection } from '../cache/selection.ts';
import type { Versions } from '../conversion/versions.ts';
import type { ListParameters, Stored, StoredList, Target } from '../interfaces/core.ts';

/** A page of custom resources in the version asked for. What a webhook converts is selected afterwards, by the fields of that version. */
export async function listCustom(
  reader: Reader,
  { resource, namespace, name }: Target,
  versions: Versions,
  options: ListParameters,
): Promise<StoredList> {
  if (!versions.prepare) return reader.list(resource, namespace, name, options, versions.view);
  const { byName, select } = splitSelection(resource, options);
  const { limit = 0 } = options;
  const items: Stored[] = [];
  let asked = { ...options, ...byName };
  for (;;) {
    const list = await reader.list(resource, namespace, name, asked);
    await versions.prepare(list.items);
    const shown = list.items.map((item) => versions.view(item));
    if (!select) return { ...list, items: shown };
    items.push(...shown.filter(select));
    const { remainingItemCount: _unknown, ...rest } = list;
    if (list.continue === undefined || items.length >= limit) return { ...rest, items };
    // The rest of the page is in those that follow.
    const { resourceVersion: _revision, resourceVersionMatch: _match, ...next } = asked;
    asked = { ...next, continue: list.continue, limit: limit - items.length };
  }
}
