import { ArrowDown, ArrowUp } from 'lucide-preact';
import { useMemo, useRef } from 'preact/hooks';
import type { Resource, Row } from '../../model/protocol.ts';
import { cellText, type ListColumn, NAMESPACE_COLUMN, RowSorter, toneOf } from '../../model/table.ts';
import { now, objectHref } from '../data/cluster.ts';
import { param, setParams } from '../data/location.ts';
import type { Collection } from '../data/use-watch.ts';
import { useVirtualizer } from './use-virtualizer.ts';

const ROW_HEIGHT = 38;
const SAMPLED_ROWS = 100;

export interface SortedTable {
  readonly columns: readonly ListColumn[];
  readonly rows: readonly Row[];
  readonly sortedBy: ListColumn | undefined;
  readonly descending: boolean;
}

/** The columns and rows of a Table watch, ordered by the URL parameter `sort`: a column's name, or "-" and the name. */
export function useSortedTable(
  collection: Collection<Row>,
  resource: Resource,
  options: { wide: boolean; namespaces: boolean },
): SortedTable {
  const { wide, namespaces } = options;
  const columns = useMemo(() => {
    const usual = (name: string) => resource.kind === 'Pod' && name === 'Node';
    const shown = collection.columns
      .map((column, index) => ({ ...column, index }))
      .filter(({ priority, name }) => wide || !priority || usual(name));
    return namespaces && resource.namespaced && shown.length > 0 ? shown.toSpliced(1, 0, NAMESPACE_COLUMN) : shown;
  }, [collection.columns, wide, namespaces]);
  const descending = param('sort').startsWith('-');
  const sortedBy = columns.find(({ name }) => name === param('sort').replace(/^-/, '')) ?? columns[0];
  const sorter = useMemo(() => sortedBy && new RowSorter(sortedBy, descending), [collection, sortedBy, descending]);
  const rows = useMemo(() => sorter?.sort(collection.items) ?? [], [sorter, collection.version]);
  return { columns, rows, sortedBy, descending };
}

const isStatus = ({ name }: ListColumn, { kind }: Resource) =>
  /^(Status|Phase)$/.test(name) || (kind === 'Event' && name === 'Type');

/** A virtualized table: only the rows in view are in the DOM. The arrow keys move between rows. */
export function ResourceTable({ resource, table }: { readonly resource: Resource; readonly table: SortedTable }) {
  const { columns, rows, sortedBy, descending } = table;
  const scroller = useRef<HTMLDivElement>(null);
  const virtualizer = useVirtualizer({
    count: rows.length,
    getScrollElement: () => scroller.current,
    estimateSize: () => ROW_HEIGHT,
  });
  const items = virtualizer.getVirtualItems();
  // Widths only grow, so that columns stay put while rows change.
  const widths = useMemo(() => columns.map(({ name }) => name.length + 3), [columns]);
  for (const row of [...rows.slice(0, SAMPLED_ROWS), ...items.flatMap(({ index }) => rows[index] ?? [])]) {
    for (const [i, column] of columns.entries()) {
      const length = cellText(row, column, now.value).length + (isStatus(column, resource) ? 3 : 0);
      widths[i] = Math.max(widths[i] ?? 0, Math.min(length, 56));
    }
  }
  const minimums = widths.map((width) => Math.min(width, 34) * 7.4 + 24);
  const gridTemplateColumns = widths.map((width, i) => `minmax(${minimums[i]}px, ${width}fr)`).join(' ');
  const linked = Math.max(
    0,
    columns.findIndex(({ name }) => name === 'Name' || name === 'Reason'),
  );
  return (
    <div
      class="grid"
      ref={scroller}
      role="table"
      aria-label={resource.resource}
      aria-rowcount={rows.length + 1}
      onKeyDown={moveFocus}
    >
      <div style={{ minWidth: `${minimums.reduce((a, b) => a + b, 8)}px` }}>
        <div class="grid-head" role="row" aria-rowindex={1} style={{ gridTemplateColumns }}>
          {columns.map((column) => {
            const sorted = column === sortedBy;
            const Arrow = descending ? ArrowDown : ArrowUp;
            return (
              <div
                key={column.index}
                role="columnheader"
                aria-sort={sorted ? (descending ? 'descending' : 'ascending') : undefined}
              >
                <button
                  type="button"
                  title={column.description}
                  onClick={() => setParams({ sort: sorted && !descending ? `-${column.name}` : column.name })}
                >
                  {column.name}
                  {sorted && <Arrow size={13} />}
                </button>
              </div>
            );
          })}
        </div>
        <div style={{ height: `${virtualizer.getTotalSize()}px`, paddingTop: `${items[0]?.start ?? 0}px` }}>
          {items.map(({ index }) => {
            const row = rows[index];
            return (
              row && (
                <div
                  key={`${row.namespace}/${row.name}`}
                  class="grid-row"
                  role="row"
                  aria-rowindex={index + 2}
                  style={{ gridTemplateColumns }}
                >
                  {columns.map((column, i) => {
                    const text = cellText(row, column, now.value);
                    const none = text === '<none>' || text === '<unset>';
                    return (
                      <div
                        key={column.index}
                        role="cell"
                        title={text.length > 24 ? text : undefined}
                        class={none ? 'muted' : undefined}
                      >
                        {i === linked ? (
                          <a href={objectHref({ ...resource, name: row.name, namespace: row.namespace })}>
                            {text || row.name}
                          </a>
                        ) : isStatus(column, resource) && text ? (
                          <span class={`status ${toneOf(text)}`}>{text}</span>
                        ) : none ? (
                          '–'
                        ) : (
                          text
                        )}
                      </div>
                    );
                  })}
                </div>
              )
            );
          })}
        </div>
      </div>
    </div>
  );
}

function moveFocus(event: KeyboardEvent): void {
  const row = event.target instanceof Element ? event.target.closest('.grid-row') : null;
  const next = { ArrowDown: row?.nextElementSibling, ArrowUp: row?.previousElementSibling }[event.key];
  if (!next) return;
  event.preventDefault();
  next.querySelector('a')?.focus();
}
