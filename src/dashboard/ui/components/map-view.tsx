import { Network } from 'lucide-preact';
import { useMemo, useState } from 'preact/hooks';
import type { ObjectRef } from '../../../api/machinery/object-ref.ts';
import { count } from '../../model/format.ts';
import { buildMap, MAP_COLUMNS, type MapBox, type ResourceMap } from '../../model/resource-map.ts';
import { objectHref } from '../data/cluster.ts';
import { useDiagnosis } from '../data/use-diagnosis.ts';
import { useTopology } from '../data/use-topology.ts';
import { Scroller } from './layout.tsx';
import { Empty, FailureState, Loading } from './states.tsx';

const ROW = 62;
const BOX_HEIGHT = 50;
/** In percent of the width. */
const [COLUMN, BOX_WIDTH] = [21, 16];

/** The boxes upstream and downstream of one. */
function pathThrough(key: string, { edges }: ResourceMap): Set<string> {
  const reach = (from: 0 | 1, to: 0 | 1) => {
    const found = new Set([key]);
    for (const one of found) for (const edge of edges) if (edge[from] === one) found.add(edge[to]);
    return [...found];
  };
  return new Set([...reach(0, 1), ...reach(1, 0)]);
}

function curve(from: MapBox, to: MapBox): string {
  const [x1, x2] = [from.column * COLUMN + BOX_WIDTH, to.column * COLUMN];
  const [y1, y2] = [from.row * ROW + BOX_HEIGHT / 2, to.row * ROW + BOX_HEIGHT / 2];
  const bend = x2 - (COLUMN - BOX_WIDTH);
  return `M${x1} ${y1}H${bend}C${(bend + x2) / 2} ${y1} ${(bend + x2) / 2} ${y2} ${x2} ${y2}`;
}

interface Props {
  readonly namespace: string;
  readonly matches: (ref: ObjectRef) => boolean;
  /** Changes when `matches` does. */
  readonly filterKey: string;
}

export function MapView({ namespace, matches, filterKey }: Props) {
  const live = useTopology(namespace);
  const { value: diagnosis } = useDiagnosis(live.settled ? { namespace } : undefined);
  const map = useMemo(
    () => buildMap(live.topology, live.loaded, matches, diagnosis?.problems ?? []),
    [live, diagnosis, filterKey],
  );
  const [active, setActive] = useState<string>();
  const denied = live.failures.get('Pod');
  if (denied) return <FailureState failure={denied} />;
  if (!live.settled) return <Loading lines={6} />;
  if (map.boxes.length === 0) {
    return (
      <Empty title="Nothing to map" icon={Network}>
        <p>No route, Service, workload or running pod matches.</p>
      </Empty>
    );
  }
  const boxes = new Map(map.boxes.map((box) => [box.key, box]));
  const lit = active && boxes.has(active) ? pathThrough(active, map) : undefined;
  const height = (Math.max(...map.boxes.map(({ row }) => row)) + 1) * ROW;
  const place = (column: number) => ({ left: `${column * COLUMN}%`, width: `${BOX_WIDTH}%` });
  return (
    <Scroller label="Resource map" class="card map">
      <div class="map-head">
        {MAP_COLUMNS.map((name, column) => (
          <span key={name} style={place(column)}>
            {name}
          </span>
        ))}
      </div>
      <div class="map-body" style={{ height: `${height}px` }}>
        <svg viewBox={`0 0 100 ${height}`} preserveAspectRatio="none" aria-hidden="true">
          {map.edges.map(([a, b]) => {
            const [from, to] = [boxes.get(a), boxes.get(b)];
            return (
              from &&
              to && <path key={`${a} ${b}`} d={curve(from, to)} class={lit?.has(a) && lit.has(b) ? 'lit' : undefined} />
            );
          })}
        </svg>
        {map.boxes.map(({ key, ref, title, detail, tone, column, row }) => (
          <a
            key={key}
            href={objectHref(ref)}
            class={`map-box ${lit?.has(key) ? 'lit' : ''}`}
            style={{ ...place(column), top: `${row * ROW}px` }}
            title={`${ref.kind} ${ref.namespace && `${ref.namespace}/`}${ref.name}`}
            onMouseEnter={() => setActive(key)}
            onFocus={() => setActive(key)}
            onMouseLeave={() => setActive(undefined)}
            onBlur={() => setActive(undefined)}
          >
            <span class={`status ${tone}`}>{title}</span>
            <small>{detail}</small>
          </a>
        ))}
      </div>
      {map.omitted > 0 && (
        <p class="muted">{count(map.omitted, 'more path')} not shown. Select a namespace, or search.</p>
      )}
    </Scroller>
  );
}
