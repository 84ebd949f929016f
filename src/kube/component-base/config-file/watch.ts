import { createHash } from 'node:crypto';
import { type FSWatcher, watch } from 'node:fs';
import { basename, dirname } from 'node:path';
import type { Clock, Timer } from '../../../lib/async/clock.ts';
import { readBounded } from '../../../lib/fs/text-file.ts';

/** Poll interval in milliseconds, as in kube-apiserver, in case file system events are missed. */
const POLL = 60_000;
/** Debounce for file system events, in milliseconds. */
const PAUSE = 50;

export interface WatchedFile {
  /** Rereads the file now. */
  check(): void;
  stop(): void;
}

export interface FileWatchOptions {
  readonly clock: Clock;
  /** The content to compare against. Default: the current content. */
  readonly text?: string;
  /** Set if the path is a directory: returns its whole content. */
  readonly readDirectory?: (path: string) => string;
  /** Exceptions go to `onError`. */
  onChange(text: string): void;
  /** Called for every failed read. */
  onError(error: unknown): void;
}

/**
 * Reports changes to a file's content, whether it is written, replaced, or a symlink in its path is swapped (as in
 * ConfigMap volumes). Does not keep the process alive.
 */
export function watchFile(path: string, options: FileWatchOptions): WatchedFile {
  const { clock, readDirectory } = options;
  const read = readDirectory ?? readBounded;
  let known = digest(options.text ?? read(path));
  let stopped = false;
  let soon: Timer | undefined;
  const check = () => {
    if (stopped) return;
    try {
      const text = read(path);
      const found = digest(text);
      if (found === known) return;
      known = found;
      options.onChange(text);
    } catch (error) {
      options.onError(error);
    }
  };
  const name = basename(path);
  let watcher: FSWatcher | undefined;
  try {
    watcher = watch(readDirectory ? path : dirname(path), { persistent: false }, (_event, changed) => {
      if (!readDirectory && changed !== null && changed !== name && !changed.startsWith('..')) return;
      soon ??= clock.after(PAUSE, () => {
        soon = undefined;
        check();
      });
    });
    // Polling still works if the directory is removed or inotify watches run out.
    watcher.on('error', () => watcher?.close());
  } catch {
    watcher = undefined;
  }
  let timer: Timer;
  const poll = () => {
    timer = clock.after(POLL, () => {
      check();
      if (!stopped) poll();
    });
  };
  poll();
  return {
    check,
    stop() {
      stopped = true;
      watcher?.close();
      soon?.stop();
      timer.stop();
    },
  };
}

const digest = (text: string): string => createHash('sha256').update(text).digest('base64');
