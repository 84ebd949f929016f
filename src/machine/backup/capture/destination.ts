// What a capture reads, and where it goes.
import { type CaptureWork, type ClusterVolume, type NodeVolumes, titleOf } from '../../../node/volumes/exports.ts';
import type { VolumePlace } from '../model/backup.ts';
import type { PlannedVolume } from './plan-volumes.ts';

export interface Member {
  readonly place: VolumePlace;
  readonly title: string;
  readonly pauseMs: number;
  /** "NAMESPACE/NAME" of the claims through which pods use it. */
  readonly claims: readonly string[];
  /** Undefined for a directory that Skiff did not provision. */
  readonly volume?: ClusterVolume;
}

export const memberOf = ({ volume, claim, pauseMs }: PlannedVolume, isLocal: boolean): Member => ({
  place: { directory: volume.directory, claim, node: volume.node, isLocal },
  title: titleOf(volume),
  claims: claim ? [claim] : [],
  pauseMs,
  volume,
});

/** A capture works in this process for this machine's nodes, and else through an agent. One of 0.3.0 has no workspace. */
export type Site = CaptureWork | { readonly agent: NodeVolumes; readonly workspace: string | undefined };

/** The volume itself, or what the node copied during the pause. */
export type Part = 'live' | 'captured';

/** `T` says where a part is stored. If a method rejects, the backup goes on without that volume. */
export interface Destination<T> {
  readonly parallelNodes: number;
  /** Called before any hook runs. */
  prepare(member: Member): Promise<void>;
  /** `hasChanged` is false only if the part is known to be of one instant. */
  save(site: Site, member: Member, part: Part): Promise<{ readonly saved: T; readonly hasChanged: boolean }>;
}
