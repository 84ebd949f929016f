import { DEPENDS_ON_ANNOTATION } from '../convert/manifest.ts';
import { type Found, serviceOf } from './inventory.ts';

const dependenciesOf = ({ metadata }: Found) => metadata.annotations?.[DEPENDS_ON_ANNOTATION]?.split(',') ?? [];

/** Calls `stop` for each service after those that depend on it. */
export async function inReverseOrder(
  workloads: readonly Found[],
  stop: (service: string, own: readonly Found[]) => Promise<void>,
): Promise<void> {
  for (let left = workloads; left.length > 0; ) {
    const needed = new Set(left.flatMap(dependenciesOf));
    const unneeded = left.filter((workload) => !needed.has(serviceOf(workload) ?? ''));
    // Services started from different versions of a file can form a cycle.
    const wave = unneeded.length > 0 ? unneeded : left;
    const byService = Map.groupBy(wave, (workload) => serviceOf(workload) ?? workload.name);
    await allSettled([...byService].map(([service, own]) => stop(service, own)));
    left = left.filter((workload) => !wave.includes(workload));
  }
}

/** The services, and those that depend on them directly or indirectly. */
export function withDependents(workloads: readonly Found[], services: readonly string[]): Set<string> {
  const found = new Set(services);
  for (const service of found)
    for (const workload of workloads)
      if (dependenciesOf(workload).includes(service)) found.add(serviceOf(workload) ?? '');
  return found;
}

/** Unlike Promise.all, leaves nothing running when it rejects, and rejects with the first failure in the list. */
export async function allSettled(promises: readonly Promise<unknown>[]): Promise<void> {
  const failure = (await Promise.allSettled(promises)).find((result) => result.status === 'rejected');
  if (failure) throw failure.reason;
}

const CONCURRENT_REQUESTS = 16;

export async function inBatches<T>(items: readonly T[], send: (item: T) => Promise<unknown>): Promise<void> {
  for (let i = 0; i < items.length; i += CONCURRENT_REQUESTS)
    await allSettled(items.slice(i, i + CONCURRENT_REQUESTS).map(async (item) => send(item)));
}
