// The file as the destination of a capture.
import { formatSize, isImageName } from '../../../kube/api/helpers/sized-volumes.ts';
import {
  exportVolume,
  hasNoFiles,
  inChunksOf,
  omittedFrom,
  readCaptured,
  readListIn,
} from '../../../node/volumes/exports.ts';
import type { Destination, Member, Part, Site } from '../capture/destination.ts';
import { fileEntry } from './archive.ts';
import type { Sections } from './sections.ts';
import { DATA_PREFIX, type StoredPart } from './volume-list.ts';

const CHUNK_BYTES = 4 * 2 ** 20;
/** Of GNU tar. The capture has the files that changed, and a socket is of no use without its process. */
const HARMLESS = /(as we read it|before we read it|padding with zeros|No such file or directory|socket ignored)$/;

interface FileOptions {
  readonly now: number;
  readonly maxBytes?: number;
  readonly warn: (text: string) => void;
  /** For files that the copy of a volume lacks. */
  readonly omit: (text: string) => void;
}

export function fileDestination(sections: Sections, options: FileOptions): Destination<StoredPart & { bytes: number }> {
  const { now, maxBytes = Number.POSITIVE_INFINITY } = options;
  async function requireRoom(): Promise<void> {
    if (sections.size() >= maxBytes) throw new Error(`there is room for a backup of only ${formatSize(maxBytes)}`);
  }
  return {
    parallelNodes: 1,
    prepare: requireRoom,
    async save(site, member, part) {
      const { directory } = member.place;
      const wasIdle = part === 'live' && (await checkVolume(site, member));
      // A copy on this machine may follow a failed transfer of the same volume.
      const prefix = `${DATA_PREFIX}${'agent' in site ? site.agent.node : '_local'}/${directory}/${part}/`;
      let [bytes, count] = [0, 0];
      let failure: unknown;
      const range = await sections.add(async (add) => {
        try {
          for await (const chunk of inChunksOf(CHUNK_BYTES, read(site, member, part, options))) {
            await requireRoom();
            await add(fileEntry(prefix + String(count++).padStart(9, '0'), chunk, now));
            bytes += chunk.length;
          }
        } catch (error) {
          // The section is completed, and the list does not name it.
          failure = error;
        }
        return 'continued';
      });
      if (failure) throw failure;
      const isUnchanged = isImageName(directory) || (wasIdle && (await checkVolume(site, member)));
      // As in a repository, the size tells the retention that a volume has no files.
      if (part === 'live' && (await isEmpty(site, directory))) bytes = 0;
      return { saved: { ...range, prefix, bytes }, hasChanged: !isUnchanged };
    },
  };
}

const isEmpty = async (site: Site, name: string): Promise<boolean> =>
  'agent' in site ? (await site.agent.inspect(name)).isEmpty : hasNoFiles(site.volumes.pathOf(name));

/** Rejects if the data is missing. An agent of 0.3.0 cannot track changes: returns true if nothing uses the volume there. */
async function checkVolume(site: Site, { place: { node, directory } }: Member): Promise<boolean> {
  const found = 'agent' in site ? await site.agent.stat(directory) : { exists: site.volumes.has(directory) };
  if (!found.exists) throw new Error(`node ${node} has no data for it`);
  return !site.workspace && 'user' in found && !found.user;
}

async function* read(site: Site, { place, title }: Member, part: Part, options: FileOptions): AsyncIterable<Buffer> {
  const name = place.directory;
  const warn = (text: string) => void (HARMLESS.test(text) || options.warn(`${title}: ${text}`));
  const omit = (text: string) => options.omit(`part of ${title}: ${text}`);
  if ('agent' in site)
    return yield* site.agent.export(name, warn, omit, site.workspace ? { [part]: site.workspace } : {});
  if (part === 'captured') return yield* readCaptured(site, name);
  yield* exportVolume(site.volumes, name, warn, site.signal, readListIn(site.workspace, name));
  const omitted = await omittedFrom(site.volumes, name, site.signal);
  if (omitted) omit(omitted);
}
