// The last entry of a file with volumes. No I/O.
import { Fields } from '../../../lib/json-fields.ts';
import { jsonParse } from '../../../lib/json-parse.ts';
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

function placeIn(fields: Fields): VolumePlace {
  const directory = fields.string('directory');
  if (!isVolumeName(directory)) throw new Error(`${JSON.stringify(directory)} is not the name of a volume`);
  return { directory, claim: fields.string('claim'), node: fields.string('node'), isLocal: fields.isTrue('isLocal') };
}

const partIn = (one: Fields) => ({ prefix: one.string('prefix'), start: one.number('start'), end: one.number('end') });

export function decodeList(text: string): VolumeList {
  const fields = new Fields(jsonParse(text));
  return {
    volumes: fields.objects('volumes').map((one) => ({
      ...placeIn(one),
      takenAt: one.string('takenAt'),
      bytes: one.number('bytes'),
      isConsistent: one.isTrue('isConsistent'),
      data: partIn(one.object('data')),
      changes: one.has('changes') ? partIn(one.object('changes')) : undefined,
    })),
    leftOut: fields.objects('leftOut').map(placeIn),
    gaps: fields.strings('gaps'),
    inconsistencies: fields.strings('inconsistencies'),
    warnings: fields.strings('warnings'),
  };
}
