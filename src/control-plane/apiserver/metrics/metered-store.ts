import {
  type Cell,
  type Distribution,
  type Histogram,
  labelText,
  type Registry,
  type Values,
} from '../../../lib/metrics.ts';
import type { KeyValue, Operation, RangeOptions, RangeResult, Store, TxnResult } from '../../store/store.ts';
import { StoreView } from '../../store/store-view.ts';
import type { ServedResource } from '../interfaces/core.ts';
import { KeyResources } from '../resources/key-resources.ts';
import type { Resources } from '../resources/resource-table.ts';
import { whileServed } from './served.ts';

/** kube-apiserver's buckets, in seconds. */
const bounds = [0.005, 0.025, 0.05, 0.1, 0.2, 0.4, 0.6, 0.8, 1, 1.25, 1.5, 2, 3, 4, 5, 6, 8, 10, 15, 20, 30, 45, 60];

type StoreOperation = 'get' | 'list' | 'create' | 'update' | 'delete';

interface Series {
  readonly count: Cell;
  readonly seconds: Distribution;
  readonly failed: () => void;
}

/** The series of one resource's store operations. */
type Measures = Partial<Record<StoreOperation, Series>> & { readonly group: string; readonly resource: string };

/** Counts and times store requests, under the names of kube-apiserver's etcd metrics. */
export class MeteredStore extends StoreView {
  readonly #keys: KeyResources;
  readonly #requests: Values;
  readonly #errors: Values;
  readonly #seconds: Histogram;
  readonly #measures = new WeakMap<ServedResource, Measures>();

  constructor(store: Store, resources: Resources, parent: Registry) {
    super(store);
    const registry = parent.child(whileServed(resources));
    this.#keys = new KeyResources(resources);
    this.#requests = registry.counter('etcd_requests_total', '[ALPHA] Storage requests.');
    this.#errors = registry.counter('etcd_request_errors_total', '[ALPHA] Failed storage requests.');
    this.#seconds = registry.histogram(
      'etcd_request_duration_seconds',
      '[ALPHA] Latency of storage requests in seconds.',
      bounds,
    );
  }

  override get(key: string, revision?: number): Promise<KeyValue | undefined> {
    const began = performance.now();
    return this.#time(key, 'get', began, this.store.get(key, revision));
  }

  override range(start: string, end: string, options?: RangeOptions): Promise<RangeResult> {
    const began = performance.now();
    return this.#time(start, 'list', began, this.store.range(start, end, options));
  }

  override txn(operations: readonly Operation[]): Promise<TxnResult> {
    const began = performance.now();
    const result = this.store.txn(operations);
    const [first] = operations;
    return first && first.type !== 'check' ? this.#time(first.key, operationOf(first), began, result) : result;
  }

  /** Times the operation without delaying its result. */
  #time<T>(key: string, operation: StoreOperation, began: number, result: Promise<T>): Promise<T> {
    const measures = this.#measuresOf(key);
    if (!measures) return result;
    const series = measures[operation] ?? this.#add(measures, operation);
    const over = (): void => {
      series.count.value++;
      series.seconds.observe((performance.now() - began) / 1000);
    };
    result.then(over, () => {
      over();
      series.failed();
    });
    return result;
  }

  #add(measures: Measures, operation: StoreOperation): Series {
    const { group, resource } = measures;
    const labels = labelText({ group, operation, resource });
    const series: Series = {
      count: this.#requests.of(labels),
      seconds: this.#seconds.of(labels),
      failed: () => this.#errors.add(labels),
    };
    measures[operation] = series;
    return series;
  }

  #measuresOf(key: string): Measures | undefined {
    const served = this.#keys.of(key);
    if (!served) return undefined;
    const found = this.#measures.get(served);
    if (found) return found;
    const measures: Measures = { group: served.group, resource: served.data.resource };
    this.#measures.set(served, measures);
    return measures;
  }
}

const operationOf = (operation: Operation): StoreOperation => {
  if (operation.type === 'delete') return 'delete';
  return operation.expect === 0 ? 'create' : 'update';
};
