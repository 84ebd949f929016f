// The volumes of a file. The snapshot's own objects say which there are, so the server may be stopped.
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { Snapshot } from '../../../control-plane/store/snapshot.ts';
import { HOLD_FOR_RESTORE, holdOf } from '../../../kube/api/helpers/local-volumes.ts';
import { ignoreErrno } from '../../../lib/errors/errno.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { isWithin } from '../../../lib/fs/mount-table.ts';
import { isVolumeName } from '../../../node/volumes/exports.ts';
import { pauseMsOf } from '../capture/annotations.ts';
import { capture, listClusterState } from '../capture/capture.ts';
import { type Member, memberOf } from '../capture/destination.ts';
import { type ClusterState, type PlannedVolume, planVolumes, usersOf } from '../capture/plan-volumes.ts';
import { type BaseContext, localNodesOf, type RunningCluster } from '../model/context.ts';
import { fileDestination } from './destination.ts';
import type { Sections } from './sections.ts';
import { readStoredState, STATE_PREFIXES } from './stored-state.ts';
import { emptyList, type VolumeList } from './volume-list.ts';

const MAX_NOTES = 100;
const MAX_NOTE_LENGTH = 1000;

export interface FileVolumeOptions extends BaseContext {
  /** With its backup Lease. Undefined if the server is stopped or takes no writes. */
  readonly cluster: RunningCluster | undefined;
  /** A gap or an inconsistency fails with this text. */
  readonly strict?: string;
  readonly skipsOptedOut?: boolean;
  /** Once the file has this size, the remaining volumes become gaps. */
  readonly maxBytes?: number;
  /** For `skiff save`: all volumes are one group with this limit, and no hooks run. */
  readonly pauseAllMs?: number;
}

export class StrictError extends Error {}

export type SaveVolumes = (sections: Sections) => Promise<VolumeList>;

export async function listDirectories(dir: string, warn?: (text: string) => void): Promise<string[]> {
  const entries = (await readdir(dir, { withFileTypes: true }).catch(ignoreErrno('ENOENT'))) ?? [];
  const named = entries.filter(({ name }) => isVolumeName(name));
  for (const one of named) if (!one.isDirectory()) warn?.(`${join(dir, one.name)} is not a directory and was skipped`);
  return named.flatMap((one) => (one.isDirectory() ? one.name : [])).sort();
}

function addNote(notes: string[], text: string): void {
  if (notes.length <= MAX_NOTES) notes.push(notes.length < MAX_NOTES ? text.slice(0, MAX_NOTE_LENGTH) : 'and more');
}

/** Undefined if there is nothing to save or to report. */
export async function planFileVolumes(
  snapshot: Snapshot,
  options: FileVolumeOptions,
): Promise<SaveVolumes | undefined> {
  const { cluster, strict, pauseAllMs } = options;
  const list = emptyList();
  const warn = (text: string) => addNote(list.warnings, text);
  const gap = (text: string) => {
    if (strict) throw new StrictError(`${strict}; it would lack ${text}`, { cause: `it lacked ${text}` });
    addNote(list.gaps, text);
  };
  const { members, leftOut, copyHere, ...found } = await findMembers(snapshot, options, warn, gap);
  if (members.length + leftOut.length + list.gaps.length + list.warnings.length === 0) return undefined;
  return async (sections) => {
    const [omitted, substitutes]: [string[], Member[]] = [[], []];
    const omit = (text: string) => void omitted.push(text);
    const read = (wanted: readonly Member[]) =>
      capture(
        wanted.map((one) => ({ ...one, pauseMs: pauseAllMs ?? one.pauseMs })),
        {
          ...options,
          ...found,
          ...(pauseAllMs !== undefined && { isOneGroup: true, skipsHooks: true }),
          signal: AbortSignal.any([sections.signal, ...(cluster?.signal ? [cluster.signal] : [])]),
          destination: fileDestination(sections, { ...options, now: options.clock.now(), warn, omit }),
          warn,
          saved: (_, copy, data, changes) =>
            list.volumes.push({ ...copy, bytes: data.bytes + (changes?.bytes ?? 0), data, changes }),
          failed(member, why) {
            gap(`${member.title}: ${why}`);
            substitutes.push(...copyHere(member));
          },
          inconsistent(text) {
            if (strict) throw new StrictError(`${strict}; ${text}`, { cause: text });
            addNote(list.inconsistencies, text);
          },
        },
      );
    try {
      await read(members);
      await read(substitutes);
    } catch (error) {
      if (sections.signal.aborted || error instanceof StrictError) throw error;
      // The API server has failed. The objects are still worth having.
      gap(`the remaining volumes: ${messageOf(error)}`);
    }
    omitted.forEach(gap);
    return { ...list, leftOut };
  };
}

type Report = (text: string) => void;

async function findMembers(snapshot: Snapshot, options: FileVolumeOptions, warn: Report, gap: Report) {
  const { paths, cluster, skipsOptedOut } = options;
  const here = await listDirectories(paths.localVolumes, warn);
  const stored = await readStoredState(STATE_PREFIXES.map((prefix) => snapshot.records(prefix)));
  const { nodeNames, pods, hasUnreadable } = stored;
  const state = hasUnreadable && cluster ? await listClusterState(cluster.client) : stored;
  const localNodes = localNodesOf(paths);
  const isBlind = hasUnreadable && !cluster;
  if (isBlind && nodeNames.some((name) => !localNodes.has(name)))
    gap('any volumes of other nodes, which only a running server can list');
  // `skiff node remove` keeps a node's volumes here.
  const asMember = (one: PlannedVolume) => {
    const { node, directory } = one.volume;
    return memberOf(one, localNodes.has(node) || (!nodeNames.includes(node) && here.includes(directory)));
  };
  const plain = (name: string) => plainDirectory(state, paths.localVolumes, name, [...localNodes][0] ?? '');
  const { planned, leftOut, otherClaims } = planVolumes(state, options.pauseAllMs === undefined ? warn : () => {});
  const members = [
    ...[...planned, ...(skipsOptedOut ? [] : leftOut)].map(asMember),
    ...here.filter((name) => !state.volumes.some(({ directory }) => directory === name)).map(plain),
  ];
  const claims = members.flatMap((member) => member.claims);
  for (const { metadata } of cluster ? [] : usersOf(pods, claims))
    if (metadata.annotations?.['skiff.dev/backup-before'])
      warn(
        `pod ${metadata.namespace}/${metadata.name}: its backup commands need a working API server, and were skipped`,
      );
  return {
    members,
    leftOut: skipsOptedOut ? leftOut.map((one) => asMember(one).place) : [],
    otherClaims: new Set([...otherClaims].filter((claim) => !claims.includes(claim))),
    nodeNames,
    storedPods: pods,
    // Any of them may share a pod.
    isOneGroup: isBlind,
    /** This machine may have the only data of a node that does not answer, as after it was renamed. */
    copyHere: ({ place, volume }: Member) =>
      volume && !place.isLocal && here.includes(place.directory) && holdOf(volume.object) !== HOLD_FOR_RESTORE
        ? [plain(place.directory)]
        : [],
  };
}

/** A directory that is not a volume of Skiff's classes here. A user's own PersistentVolume may lead to it. */
function plainDirectory(state: ClusterState, parent: string, directory: string, node: string): Member {
  const path = join(parent, directory);
  const claims = state.persistentVolumes.flatMap(({ spec: { local, hostPath, claimRef } }) =>
    claimRef && isWithin(path, (local ?? hostPath)?.path ?? '/') ? `${claimRef.namespace}/${claimRef.name}` : [],
  );
  return { place: { directory, claim: '', node, isLocal: true }, title: path, pauseMs: pauseMsOf(undefined), claims };
}
