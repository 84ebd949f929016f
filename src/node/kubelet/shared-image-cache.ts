// The kubelet's use of the machine's image cache. Its code is loaded at the first pull.
import { existsSync } from 'node:fs';
import type { CachedPulls } from '../container-runtime/cache/cached-pulls.ts';
import type { KubeletCore } from './core.ts';

/** Undefined for an external runtime, whose content store and logins are not Skiff's to read. */
export function sharedCache({ options, runtime, clock, log }: KubeletCore): (() => Promise<CachedPulls>) | undefined {
  const { imageCacheDir, runtime: given } = options;
  if (!imageCacheDir || !('dataDir' in given)) return undefined;
  const open = async () => {
    const [{ CachedPulls }, { ContentStore }, { CacheDirectory }, { nodeLogins }] = await Promise.all([
      import('../container-runtime/cache/cached-pulls.ts'),
      import('../container-runtime/cache/content-store.ts'),
      import('../container-runtime/cache/directory.ts'),
      import('../container-runtime/cache/node-login.ts'),
    ]);
    return new CachedPulls({
      directory: new CacheDirectory(imageCacheDir, clock),
      content: new ContentStore(runtime.socket, given.dataDir, runtime.imageStore),
      nodeLogins: (registry) => nodeLogins(given.dataDir, registry),
      clock,
      log,
    });
  };
  let cache: Promise<CachedPulls> | undefined;
  return () => {
    cache ??= open();
    return cache;
  };
}

/** Makes the cache give way on a disk that is nearly full. */
export async function trimSharedCache({ options: { imageCacheDir }, clock }: KubeletCore): Promise<void> {
  if (!imageCacheDir || !existsSync(imageCacheDir)) return;
  const { CacheDirectory } = await import('../container-runtime/cache/directory.ts');
  await new CacheDirectory(imageCacheDir, clock).trim();
}
