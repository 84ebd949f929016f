import { existsSync } from 'node:fs';
import { pollClock } from '../../../lib/async/poll-clock.ts';
import { ConfigurationError } from '../../../lib/errors/configuration-error.ts';
import { componentLogs, logFile } from '../../data-dir/log-files.ts';
import { noClusterError } from '../../data-dir/no-cluster.ts';
import { clusterPaths } from '../../data-dir/paths.ts';
import { isSimulatedCluster } from '../../data-dir/simulated.ts';
import { findInstallation, type Installation, nodeIdentity } from '../../supervisor/installation.ts';
import { workersOf } from '../nodes/topology.ts';
import { LogReader } from './log-reader.ts';

const FOLLOW_INTERVAL_MS = 250;

export interface LogsOptions {
  readonly dataDir: string;
  /** Lines per log; all if unset. */
  readonly tail?: number;
  readonly follow?: boolean;
  /** All nodes on this host if unset. */
  readonly node?: string;
}

interface Log {
  /** "agent" for the first node, "NODE/agent" for the others. */
  readonly label: string;
  readonly file: string;
}

function selectLogs(installation: Installation, sources: readonly string[], node: string | undefined): Log[] {
  const { paths, settings } = installation;
  const nodeSources = sources.filter((source) => source !== 'server' && source !== 'etcd');
  const workers = workersOf(paths, settings);
  const own = (list: readonly string[]) => list.map((source) => ({ label: source, file: logFile(paths, source) }));
  const theirs = workers
    .filter(({ name }) => node === undefined || name === node)
    .flatMap((worker) =>
      nodeSources.map((source) => ({ label: `${worker.name}/${source}`, file: logFile(worker.paths, source) })),
    );
  if (node === undefined) return [...own(sources), ...theirs];
  if (isSimulatedCluster(paths.dataDir))
    throw new ConfigurationError("Simulated nodes write to the server's log: omit --node.");
  const names = [nodeIdentity(installation).name, ...workers.map(({ name }) => name)];
  if (!names.includes(node))
    throw new ConfigurationError(
      `No node ${JSON.stringify(node)} on this machine. The nodes are: ${names.join(', ')}.`,
    );
  return node === names[0] ? own(nodeSources) : theirs;
}

/** The output of `skiff logs`. If several logs are selected, each line begins with its source. */
export async function* readLogs(named: readonly string[], options: LogsOptions): AsyncGenerator<string | Buffer> {
  const paths = clusterPaths(options.dataDir);
  const installation = findInstallation(paths);
  if (!installation) throw noClusterError(paths);
  if (options.node !== undefined && named.includes('server'))
    throw new ConfigurationError('The server belongs to no node: omit --node.');
  if (options.node !== undefined && named.includes('etcd'))
    throw new ConfigurationError('etcd belongs to no node: omit --node.');
  const sources = named.length > 0 ? named : componentLogs;
  const isMissing = (source: string) =>
    !selectLogs(installation, [source], options.node).some(({ file }) => existsSync(file));
  const missing = sources.filter(isMissing);
  if (missing.length >= (named.length > 0 ? 1 : sources.length))
    throw new ConfigurationError(`No log of ${missing.join(', ')} in ${paths.dataDir}: it has not run there yet.`);
  const logs = selectLogs(installation, sources, options.node).map(({ label, file }) => ({
    label,
    reader: new LogReader(file, options.tail),
  }));
  for (;;) {
    for (const { label, reader } of logs) {
      for (const chunk of reader.read())
        yield logs.length === 1 ? chunk : chunk.toString().replace(/([^\n]+)\n?/g, `[${label}] $1\n`);
    }
    if (!options.follow) return;
    await pollClock.sleep(FOLLOW_INTERVAL_MS);
  }
}
