/** Metrics in the Prometheus text format: https://prometheus.io/docs/instrumenting/exposition_formats/ */

import { getOrCreate } from './collections/get-or-create.ts';

export const METRICS_TYPE = 'text/plain; version=0.0.4; charset=utf-8';

export type Labels = Readonly<Record<string, string | number>>;

/** Maximum label sets per family. Further ones share the series `OVERFLOW`, so sums stay right and the limit shows. */
const MAX_SERIES = 10_000;
const OVERFLOW = 'overflow="true"';
const MIN_SWEEP_INTERVAL = 64;

/** Whether what a series describes still exists. */
export type Exists = (labels: Readonly<Record<string, string | undefined>>) => boolean;

export interface Family {
  render(lines: string[]): void;
}

/** The body of a /metrics response. */
export function metricsText(...families: readonly (Family | undefined)[]): string {
  const lines: string[] = [];
  for (const family of families) family?.render(lines);
  return lines.length === 0 ? '' : `${lines.join('\n')}\n`;
}

/** Formats labels as `a="x",b="y"`, with values escaped. */
export function labelText(labels: Labels): string {
  return Object.entries(labels)
    .map(([name, value]) => `${name}="${String(value).replace(/[\\"\n]/g, (c) => (c === '\n' ? '\\n' : `\\${c}`))}"`)
    .join(',');
}

function parseLabels(text: string): Record<string, string> {
  const labels: Record<string, string> = {};
  for (const [, name = '', value = ''] of text.matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g))
    labels[name] = value.replace(/\\(.)/g, (_, c) => (c === 'n' ? '\n' : c));
  return labels;
}

/**
 * A family's series by their label text. Those of deleted things go at each scrape, and as new ones arrive. Asking then,
 * instead of being told of a deletion, also catches what late requests record.
 */
export class SeriesMap<T> {
  readonly #series = new Map<string, T>();
  readonly #create: (labels: string) => T;
  readonly #exists: Exists | undefined;
  #untilSweep = MIN_SWEEP_INTERVAL;

  constructor(create: (labels: string) => T, exists?: Exists) {
    this.#create = create;
    this.#exists = exists;
  }

  /** Gets or creates a series. A caller may keep it for as long as the thing that it describes exists. */
  of(labels: string): T {
    const found = this.#series.get(labels);
    if (found) return found;
    if (--this.#untilSweep <= 0) this.#sweep();
    const key = this.#series.size < MAX_SERIES ? labels : OVERFLOW;
    return getOrCreate(this.#series, key, () => this.#create(key));
  }

  delete(labels: string): void {
    this.#series.delete(labels);
  }

  /** For gauges that are recomputed on each scrape. */
  clear(): void {
    this.#series.clear();
  }

  current(): ReadonlyMap<string, T> {
    this.#sweep();
    return this.#series;
  }

  #sweep(): void {
    if (!this.#exists) return;
    for (const labels of this.#series.keys())
      if (labels !== OVERFLOW && !this.#exists(parseLabels(labels))) this.#series.delete(labels);
    this.#untilSweep = Math.max(MIN_SWEEP_INTERVAL, this.#series.size / 4);
  }
}

export const sample = (name: string, labels: string, value: number): string =>
  labels === '' ? `${name} ${value}` : `${name}{${labels}} ${value}`;

export function header(lines: string[], name: string, type: 'counter' | 'gauge' | 'histogram', help: string): void {
  lines.push(`# HELP ${name} ${help}`, `# TYPE ${name} ${type}`);
}

/** The value of one series. Hot paths keep it to avoid a lookup. */
export interface Cell {
  value: number;
}

/** A counter or gauge family. */
export class Values extends SeriesMap<Cell> implements Family {
  readonly #name: string;
  readonly #type: 'counter' | 'gauge';
  readonly #help: string;

  constructor(type: 'counter' | 'gauge', name: string, help: string, exists?: Exists) {
    super(() => ({ value: 0 }), exists);
    this.#type = type;
    this.#name = name;
    this.#help = help;
  }

  /** `labels` comes from `labelText`. */
  add(labels: string, amount = 1): void {
    this.of(labels).value += amount;
  }

  set(labels: string, value: number): void {
    this.of(labels).value = value;
  }

  render(lines: string[]): void {
    const series = this.current();
    if (series.size === 0) return;
    header(lines, this.#name, this.#type, this.#help);
    for (const [labels, { value }] of series) lines.push(sample(this.#name, labels, value));
  }
}

/** One series of a histogram. */
export class Distribution {
  count = 0;
  sum = 0;
  readonly #bounds: readonly number[];
  readonly #inRange: Uint32Array;

  /** `bounds`: the buckets' upper bounds, ascending. */
  constructor(bounds: readonly number[]) {
    this.#bounds = bounds;
    this.#inRange = new Uint32Array(bounds.length);
  }

  observe(value: number): void {
    this.count++;
    this.sum += value;
    let i = 0;
    while (i < this.#bounds.length && value > (this.#bounds[i] ?? 0)) i++;
    if (i < this.#bounds.length) this.#inRange[i] = (this.#inRange[i] ?? 0) + 1;
  }

  render(lines: string[], name: string, labels: string): void {
    const first = labels === '' ? '' : `${labels},`;
    let below = 0;
    for (const [i, bound] of this.#bounds.entries()) {
      below += this.#inRange[i] ?? 0;
      lines.push(`${name}_bucket{${first}le="${bound}"} ${below}`);
    }
    lines.push(
      `${name}_bucket{${first}le="+Inf"} ${this.count}`,
      sample(`${name}_sum`, labels, this.sum),
      sample(`${name}_count`, labels, this.count),
    );
  }
}

export class Histogram extends SeriesMap<Distribution> implements Family {
  readonly #name: string;
  readonly #help: string;

  constructor(name: string, help: string, bounds: readonly number[], exists?: Exists) {
    super(() => new Distribution(bounds), exists);
    this.#name = name;
    this.#help = help;
  }

  observe(labels: string, value: number): void {
    this.of(labels).observe(value);
  }

  render(lines: string[]): void {
    const series = this.current();
    if (series.size === 0) return;
    header(lines, this.#name, 'histogram', this.#help);
    for (const [labels, values] of series) values.render(lines, this.#name, labels);
  }
}

/** The default buckets of Prometheus clients. */
export const defaultBounds: readonly number[] = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

/** Exponential bucket bounds. */
export const exponential = (start: number, factor: number, count: number): readonly number[] =>
  Array.from({ length: count }, (_, i) => start * factor ** i);

/** A process's metric families by name. Requesting an existing name returns that family, so components can share it. */
export class Registry implements Family {
  readonly #families = new Map<string, Values | Histogram>();
  readonly #children = new Set<Registry>();
  readonly #others: Family[] = [];
  readonly #exists: Exists | undefined;

  constructor(exists?: Exists) {
    this.#exists = exists;
  }

  /** For families that describe things that users delete, or that end together. It shares no family with this one. */
  child(exists?: Exists): Registry {
    const child = new Registry(exists);
    this.#children.add(child);
    return child;
  }

  remove(child: Registry): void {
    this.#children.delete(child);
  }

  counter(name: string, help: string): Values {
    return this.#values('counter', name, help);
  }

  gauge(name: string, help: string): Values {
    return this.#values('gauge', name, help);
  }

  histogram(name: string, help: string, bounds: readonly number[]): Histogram {
    const found = this.#families.get(name);
    if (found instanceof Histogram) return found;
    const made = new Histogram(name, help, bounds, this.#exists);
    this.#families.set(name, made);
    return made;
  }

  /** Adds a family that is computed on each scrape. */
  add(family: Family): void {
    this.#others.push(family);
  }

  #values(type: 'counter' | 'gauge', name: string, help: string): Values {
    const found = this.#families.get(name);
    if (found instanceof Values) return found;
    const made = new Values(type, name, help, this.#exists);
    this.#families.set(name, made);
    return made;
  }

  render(lines: string[]): void {
    for (const family of this.#families.values()) family.render(lines);
    for (const child of this.#children) child.render(lines);
    for (const family of this.#others) family.render(lines);
  }
}
