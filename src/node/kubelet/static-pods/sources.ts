import { type FSWatcher, type Stats, statSync, watch } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { readBody } from '../../../lib/async/read-body.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { decodeText, MAX_FILE_BYTES, readBounded } from '../../../lib/fs/text-file.ts';
import { getFollowing } from '../../../lib/net/proxy/download.ts';
import { milliseconds } from '../config/setting.ts';
import type { KubeletConfig } from '../config/settings.ts';
import type { StaticPodSource } from '../container/static-pod.ts';

export interface ManifestSource {
  readonly kind: StaticPodSource;
  /** Undefined if the source is not configured, and thus empty. */
  readonly intervalMs: number | undefined;
  /** Manifest readers, by a name that is safe to log. Rejects if the whole source is unavailable. */
  read(changed: () => void): Promise<ReadonlyMap<string, () => string>>;
  close?(): void;
}

/** The source does not exist, which does not necessarily mean that its pods should be removed. */
export class MissingSourceError extends Error {}

const FETCH_TIMEOUT_MS = 10_000;

export const manifestSources = (config: KubeletConfig): ManifestSource[] => [fileSource(config), urlSource(config)];

/** A file, or a directory's non-hidden files. The path may be created later. */
function fileSource({ staticPodPath: path, fileCheckFrequency }: KubeletConfig): ManifestSource {
  let watcher: FSWatcher | undefined;
  /** The path's stats when it last had manifests. */
  let last: Stats | undefined;
  return {
    kind: 'file',
    intervalMs: path ? milliseconds(fileCheckFrequency) : undefined,
    async read(changed) {
      watcher?.close();
      if (!path) return new Map();
      const found = statSync(path, { throwIfNoEntry: false });
      if (!found) {
        if (last?.isFile() && statSync(dirname(path), { throwIfNoEntry: false })?.dev === last.dev) return new Map();
        throw new MissingSourceError(
          `${path} does not exist. To remove its static pods, create it as an empty directory`,
        );
      }
      try {
        // Re-created on each read, because the path may have been replaced.
        watcher = watch(path, { persistent: false }, changed).on('error', changed);
      } catch {
        // Out of inotify watches: the periodic check remains.
      }
      const names = found.isDirectory() ? (await readdir(path)).filter((name) => !name.startsWith('.')) : [''];
      const files = names
        .sort()
        .map((name) => join(path, name))
        .filter(mayBeManifest);
      if (files.length > 0) last = found;
      else if (last && last.dev !== found.dev)
        throw new MissingSourceError(
          `${path} is empty and on another file system, as after an unmount. To remove its static pods, restart the agent`,
        );
      return new Map(files.map((file) => [file, () => readBounded(file)]));
    },
    close: () => watcher?.close(),
  };
}

/** A file that cannot be examined is an unreadable manifest, not a deleted one. */
function mayBeManifest(path: string): boolean {
  try {
    return statSync(path, { throwIfNoEntry: false })?.isFile() ?? false;
  } catch {
    return true;
  }
}

function urlSource({ staticPodURL: url, staticPodURLHeader, httpCheckFrequency }: KubeletConfig): ManifestSource {
  const headers = Object.entries(staticPodURLHeader).flatMap(([name, values]) =>
    [values].flat().map((value): [string, string] => [name, String(value)]),
  );
  return {
    kind: 'http',
    intervalMs: url ? milliseconds(httpCheckFrequency) : undefined,
    async read() {
      const text = url ? await download(url, headers) : '';
      return new Map(text.trim() ? [['staticPodURL', () => text]] : []);
    },
  };
}

async function download(url: string, headers: [string, string][]): Promise<string> {
  const signal = AbortSignal.timeout(FETCH_TIMEOUT_MS);
  const read = async () => {
    const response = await getFollowing(new URL(url), { headers: Object.fromEntries(new Headers(headers)), signal });
    const body = await readBody(response, MAX_FILE_BYTES);
    if (response.statusCode !== 200) throw new Error(`HTTP status ${response.statusCode}`);
    return decodeText(body);
  };
  return read().catch((error: unknown) => {
    // The message of a TypeError may quote the URL or a header.
    throw new Error(`staticPodURL: ${error instanceof TypeError ? error.name : messageOf(signal.reason ?? error)}`);
  });
}
