// What the commands work with.

import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { namespaces } from '../../kube/api/core/v1.gen.ts';
import type { Client } from '../../kube/client/client.ts';
import type { ClientConfig } from '../../kube/client/http/config.ts';
import { loadKubeconfig } from '../../kube/client/http/kubeconfig.ts';
import { MAX_TIMER_MS } from '../../lib/async/clock.ts';
import { untilAborted } from '../../lib/async/until-aborted.ts';
import { ConfigurationError } from '../../lib/errors/configuration-error.ts';
import { ignoreErrno } from '../../lib/errors/errno.ts';
import type { Progress } from '../../lib/progress.ts';
import { defaultReserve, VolumeDirectory } from '../../node/volumes/exports.ts';
import { openStoreSnapshot } from '../backup/exports.ts';
import { inheritedFlags, startedCopy, withAbsoluteFiles } from '../cluster-settings/exports.ts';
import { commandFor } from '../data-dir/invocation.ts';
import { noClusterError } from '../data-dir/no-cluster.ts';
import type { ClusterPaths } from '../data-dir/paths.ts';
import { readSettings } from '../data-dir/settings.ts';
import { workerDirNames } from '../data-dir/worker-dirs.ts';
import { withAdminClient } from '../pki/admin-client.ts';
import { overrideFlags } from '../settings/model/flags.ts';
import { type FlagName, SettingValues } from '../settings/values.ts';
import { LAST_RESTORE_KEY } from '../state-checks/keys.ts';
import { findInstallation, nodeIdentity } from '../supervisor/installation.ts';
import { readLastStart } from '../supervisor/launch-record.ts';
import { recordOf } from '../supervisor/process.ts';
import { type Catalog, catalogsIn, chooseBackups, parseSnapshots, type Writer } from './catalog.ts';
import { type RepositoryFlags, readRepositoryConfig } from './config.ts';
import { type RunContext, Target } from './target.ts';

/** Transfers have limits of their own. */
const COMMAND_TIMEOUT_MS = MAX_TIMER_MS;
const FIRST_ANSWER_MS = 30_000;
/** No node can have such a name. */
const OWNER_PREFIX = '_backups-';

export interface CommandContext extends RunContext {
  readonly paths: ClusterPaths;
  readonly progress: Progress;
  readonly target: Target;
  /** Those of this machine's server. Empty if the command named another repository. */
  readonly flags: RepositoryFlags;
  /** Those that `target` was opened with. */
  readonly source: RepositoryFlags;
}

/** What a command has before it opens a repository. */
export type BaseContext = Omit<CommandContext, 'target' | 'flags' | 'source'>;

export interface ClusterContext extends CommandContext, Writer {
  readonly client: Client;
  readonly config: ClientConfig;
  /** The nodes whose volumes are in this data directory. */
  readonly localNodes: ReadonlySet<string>;
}

/** The flags that this machine's server last started with. */
export function serverFlags(paths: ClusterPaths): RepositoryFlags {
  const last = readLastStart(paths.dataDir, 'server');
  const values = new SettingValues(
    overrideFlags(inheritedFlags(paths) ?? [], last ? withAbsoluteFiles('server', last).flags : []),
  );
  return flagsIn(values, (name) => {
    const [path, digest] = [values.get(name), last?.files?.[name]?.at(-1)];
    // Users are told to keep the password elsewhere, and the server has a copy.
    return path && digest && !existsSync(path) ? startedCopy(paths, name, digest) : path;
  });
}

/** The flags that it will start with next. */
export function storedFlags(paths: ClusterPaths): RepositoryFlags {
  const settings = readSettings(paths.dataDir);
  return settings ? flagsIn(new SettingValues(settings.serverFlags)) : serverFlags(paths);
}

function flagsIn(values: SettingValues, file = (name: FlagName) => values.get(name)): RepositoryFlags {
  return {
    backupRepository: values.get('backup-repository'),
    backupPasswordFile: file('backup-password-file'),
    backupCredentialsFile: file('backup-credentials-file'),
    backupCaFile: file('backup-ca-file'),
    backupSchedule: values.get('backup-schedule'),
    backupKeep: values.get('backup-keep'),
  };
}

/** `given` are the command's own flags, which replace the server's. */
export function openTarget(base: BaseContext, given: RepositoryFlags = {}): CommandContext {
  const named = readRepositoryConfig(given, '--');
  const flags = named ? {} : serverFlags(base.paths);
  const config = named ?? readRepositoryConfig(flags);
  if (config) return { ...base, flags, source: named ? given : flags, target: new Target(config, base) };
  if (!existsSync(base.paths.dataDir)) throw noClusterError(base.paths);
  throw new ConfigurationError(
    `no server with a backup repository has run in ${base.paths.dataDir}. Set one up with "${commandFor(base.paths, 'backups setup')}", or read one with --repository and --password-file.`,
  );
}

export const listCatalogs = async ({ target }: CommandContext): Promise<Catalog[]> =>
  catalogsIn(parseSnapshots(await target.read(['snapshots', '--json'])));

/** The newest backup, or that with the ID. Among several clusters, a server's own repository means the running one. */
export async function chooseBackup(context: CommandContext, id: string | undefined): Promise<Catalog> {
  const all = await listCatalogs(context);
  const isAmbiguous = id === undefined && new Set(all.map(({ cluster, restore }) => `${cluster} ${restore}`)).size > 1;
  const own =
    isAmbiguous && context.flags.backupRepository
      ? await withCluster(context, async (writer) => writer).catch(() => undefined) // it is stopped
      : undefined;
  return chooseBackups(all, id, own)[0];
}

export function withCluster<T>(context: CommandContext, work: (context: ClusterContext) => Promise<T>): Promise<T> {
  const { paths } = context;
  const withClient = async (client: Client) => {
    const system = client.resource(namespaces).get('', 'kube-system');
    const { uid: cluster = '' } = (await untilAborted(system, AbortSignal.timeout(FIRST_ANSWER_MS))).metadata;
    const installation = findInstallation(paths);
    const own = installation?.launches.agent ? [nodeIdentity(installation).name ?? ''] : [];
    const localNodes = new Set([...own, ...workerDirNames(paths.dataDir)]);
    const [config, restore] = [loadKubeconfig(paths.adminKubeconfig), await lastRestore(context)];
    return work({ ...context, client, config, cluster, restore, localNodes });
  };
  return withAdminClient(paths.adminKubeconfig, withClient, COMMAND_TIMEOUT_MS);
}

async function lastRestore({ paths, clock }: CommandContext): Promise<string | undefined> {
  const snapshot = await openStoreSnapshot(paths, clock);
  try {
    for await (const { value } of snapshot.records(LAST_RESTORE_KEY)) return value.toString();
    return undefined;
  } finally {
    await snapshot.close();
  }
}

/** Runs `work` on a directory of volumes, and deletes what killed commands were working on there. */
export async function withOwnVolumes<T>(path: string, work: (volumes: VolumeDirectory) => Promise<T>): Promise<T> {
  const of = (owner: string) => new VolumeDirectory({ path, owner, reserve: defaultReserve });
  const own = of(`${OWNER_PREFIX}${process.pid}`);
  for (const owner of (await readdir(own.workPath('nodes')).catch(ignoreErrno('ENOENT'))) ?? [])
    if (owner.startsWith(OWNER_PREFIX) && !recordOf(Number(owner.slice(OWNER_PREFIX.length))))
      await of(owner).removeScratch();
  return work(own);
}
