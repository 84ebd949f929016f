import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { ConfigurationError } from '../../utils/configuration-error.ts';
import { type LogSource, logFile, logSources } from '../data-dir/log-files.ts';
import { clusterPaths } from '../data-dir/paths.ts';
import { findInstallation } from '../supervisor/installation.ts';
import { LogReader } from './log-reader.ts';

const FOLLOW_INTERVAL_MS = 250;

export interface LogsOptions {
  readonly dataDir: string;
  /** Lines per log; all if unset. */
  readonly tail?: number;
  readonly follow?: boolean;
}

/** The output of `skiff logs`. Unless exactly one source is named, each line begins with its source. */
export async function* readLogs(named: readonly LogSource[], options: LogsOptions): AsyncGenerator<string | Buffer> {
  const paths = clusterPaths(options.dataDir);
  if (!findInstallation(paths)) throw new ConfigurationError(`No cluster in ${paths.dataDir}: check --data-dir.`);
  const sources = named.length > 0 ? named : logSources;
  const missing = sources.filter((source) => !existsSync(logFile(paths, source)));
  if (missing.length >= (named.length > 0 ? 1 : sources.length))
    throw new ConfigurationError(`No log of ${missing.join(', ')} in ${paths.dataDir}: it has not run there yet.`);
  const logs = sources.map((source) => ({ source, reader: new LogReader(logFile(paths, source), options.tail) }));
  for (;;) {
    for (const { source, reader } of logs) {
      for (const chunk of reader.read())
        yield sources.length === 1 ? chunk : chunk.toString().replace(/([^\n]+)\n?/g, `[${source}] $1\n`);
    }
    if (!options.follow) return;
    await sleep(FOLLOW_INTERVAL_MS);
  }
}
