// What a restore changes in the records and settings of a backup. No I/O.

import { basename, join } from 'node:path';
import type { RestoredRecord, SnapshotRecord } from '../../../control-plane/store/snapshot.ts';
import { SIZED_NAME } from '../../../kube/api/helpers/sized-volumes.ts';
import { isJsonObject } from '../../../kube/schema/json/json.ts';
import { jsonParse } from '../../../lib/json-parse.ts';
import { allFlags, type ClusterSettings } from '../../data-dir/settings.ts';
import { SettingValues, withoutArgs } from '../../settings/values.ts';
import { MODEL_KEY } from '../../state-checks/keys.ts';
import type { Manifest } from '../archive/format.ts';
import { CONTENT_PREFIX, VOLUME_PREFIX, withRestoreHold } from '../archive/stored-volumes.ts';

const DAY_MS = 86_400_000;
const EVENT_TTL_SECONDS = 3600;

/**
 * A revision above any that clients can have seen. The lost cluster cannot be asked, so this adds the billion that
 * Kubernetes recommends for etcd restores. It also grows with the backup's age (11,000 a second for a day, then 1,000),
 * so that a second restore of one backup overtakes the first.
 */
export function restoredRevision(
  { revision, createdAt }: Pick<Manifest, 'revision' | 'createdAt'>,
  now: number,
): number {
  const age = Math.max(Math.floor(now - Date.parse(createdAt)), 0);
  return revision + 1_000_000_000 + age + 10 * Math.min(age, DAY_MS);
}

export interface VolumePlacement {
  /** The volumes in the backup, and the directory they are restored to. */
  readonly names: ReadonlySet<string>;
  readonly dir: string;
  /** Those that the server will send to other machines. Absent if the volumes stay as they are. */
  readonly pending?: ReadonlySet<string>;
  /** Called for each local PersistentVolume without data in the backup. */
  readonly onNotIncluded: (name: string, path: string) => void;
  /** Called for each included volume whose PersistentVolume is encrypted or not JSON. */
  readonly onUnreadable: (name: string) => void;
}

export function restoredRecord(record: SnapshotRecord, volumes: VolumePlacement): RestoredRecord {
  const { key, value } = record;
  if (key.startsWith('/registry/events/')) return { key, value, ttlSeconds: EVENT_TTL_SECONDS };
  if (key.startsWith(VOLUME_PREFIX))
    return {
      key,
      value: relocatedVolume(
        key.slice(VOLUME_PREFIX.length),
        withRestoreHold(record, volumes.pending, volumes.names),
        volumes,
      ),
    };
  if (key.startsWith(CONTENT_PREFIX)) return { key, value: withRestoreHold(record, volumes.pending) };
  return key === MODEL_KEY ? { key, value: withoutRevision(value) } : record;
}

/** The record says up to which revision objects need defaulting. With an unknown hash, the next start renews that. */
function withoutRevision(value: Buffer): Buffer {
  const model: unknown = jsonParse(value.toString());
  return isJsonObject(model) && model.since !== 0 ? Buffer.from(JSON.stringify({ ...model, hash: '' })) : value;
}

function relocatedVolume(name: string, value: Buffer, volumes: VolumePlacement): Buffer {
  const text = value.toString();
  if (!text.startsWith('{')) {
    if (volumes.names.has(name)) volumes.onUnreadable(name);
    return value;
  }
  const volume: unknown = jsonParse(text);
  const valueAt = (...fields: string[]) =>
    fields.reduce((at, field) => (isJsonObject(at) ? at[field] : undefined), volume);
  const [path, handle] = [valueAt('spec', 'local', 'path'), String(valueAt('spec', 'csi', 'volumeHandle'))];
  if (SIZED_NAME.test(handle) && !volumes.names.has(handle) && !volumes.pending?.has(handle))
    volumes.onNotIncluded(name, `DATA_DIR/volumes/${handle}`);
  if (typeof path !== 'string' || volumes.pending?.has(name)) return value;
  if (!volumes.names.has(name) || basename(path) !== name) {
    volumes.onNotIncluded(name, path);
    return value;
  }
  // Edited as text, so that the rest of the stored object stays byte for byte.
  const field = (to: string) => `"path":${JSON.stringify(to)}`;
  return Buffer.from(text.replaceAll(field(path), () => field(join(volumes.dir, name))));
}

/** Server arguments, pointed at the store that was restored into. `location` is empty for the embedded one. */
export function restoredArgs(args: readonly string[], location: readonly string[]): string[] {
  const replaced = ['etcd-servers', 'etcd-prefix', 'etcd-cafile', 'etcd-certfile', 'etcd-keyfile'] as const;
  return [
    ...withoutArgs(args, location.length > 0 ? replaced : [...replaced, 'etcd-compaction-interval']),
    ...location,
  ];
}

/** A note, if the restore changes settings of this machine. It has no values, which may be secret. */
export function revertedSettings(current: ClusterSettings | undefined, restored: ClusterSettings): string[] {
  if (!current) return [];
  const valuesOf = (settings: ClusterSettings) => {
    const { serverFlags = [], agentFlags = [] } = allFlags(settings);
    // The command's own flags choose the store.
    return new SettingValues([...serverFlags, ...agentFlags].filter((flag) => !flag.startsWith('etcd-'))).byName;
  };
  const [before, after] = [valuesOf(current), valuesOf(restored)];
  const names = [...new Set([...before.keys(), ...after.keys()])].filter(
    (name) => before.get(name)?.join() !== after.get(name)?.join(),
  );
  if (names.length === 0) return [];
  const flags = names.map((name) => `--${name}`).sort();
  return [
    `These settings go back to those of the backup: ${flags.join(', ')}. To keep a later value, give it to "up" again.`,
  ];
}
