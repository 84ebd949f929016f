import * as v from 'valibot';
import { isTrue, strings, validateJson } from '../../../lib/validate.ts';
import { isVolumeName } from '../../../node/volumes/exports.ts';
import type { VolumeCopy, VolumePlace } from '../model/backup.ts';
import type { Range } from './archive.ts';

export const LIST_ENTRY = 'volumes.json';
export const DATA_PREFIX = 'data/';

/** A section with a stream, whose size is not known in advance. It is cut into entries named PREFIX and a number. */
export interface StoredPart extends Range {
  readonly prefix: string;
}

export interface ListedVolume extends VolumeCopy {
  /** GNU tar's stream of a directory, or an image's stream. */
  readonly data: StoredPart;
  /** What changed in a directory while `data` was read. */
  readonly changes?: StoredPart;
}

export interface VolumeList {
  readonly volumes: ListedVolume[];
  readonly leftOut: VolumePlace[];
  /** What the backup lacks, and why. */
  readonly gaps: string[];
  readonly inconsistencies: string[];
  readonly warnings: string[];
}

export const emptyList = (): VolumeList => ({ volumes: [], leftOut: [], gaps: [], inconsistencies: [], warnings: [] });

const place = {
  directory: v.pipe(v.string(), v.check(isVolumeName, 'is not the name of a volume')),
  claim: v.string(),
  node: v.string(),
  isLocal: isTrue,
};

const part = v.object({ prefix: v.string(), start: v.number(), end: v.number() });

const listSchema = v.object({
  volumes: v.array(
    v.object({
      ...place,
      takenAt: v.string(),
      bytes: v.number(),
      isConsistent: isTrue,
      data: part,
      changes: v.optional(part),
    }),
  ),
  leftOut: v.array(v.object(place)),
  gaps: strings,
  inconsistencies: strings,
  warnings: strings,
});

export const decodeList = (text: string): VolumeList => validateJson(listSchema, text);
