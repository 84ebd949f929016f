let previous: Promise<unknown> = Promise.resolve();

/**
 * Runs one import() of the built libraries at a time (scripts/bundle/queue-imports.ts). On Node 22, Jest fails for good
 * on modules that share a dependency and are imported concurrently.
 */
export function inTurn<T>(load: () => Promise<T>): Promise<T> {
  const loaded = previous.then(load);
  previous = loaded.catch(() => {});
  return loaded;
}
