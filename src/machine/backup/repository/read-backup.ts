// Reads the parts of a backup that are in the cluster's repository.
import type { FileHandle } from 'node:fs/promises';
import { createInterface } from 'node:readline';
import { PassThrough } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import { isJsonObject, type JsonObject, parseExactJson } from '../../../kube/schema/json/json.ts';
import { dumpArguments, streamRestic } from '../../../node/volumes/exports.ts';
import { spool } from '../archive/stdio.ts';
import { ARCHIVE_FILE, CATALOG_FILE, type Catalog, OBJECTS_FILE } from './catalog.ts';
import type { CommandContext } from './context.ts';

const dump = (context: CommandContext, snapshot: string, file: string) =>
  streamRestic(context.target.cluster, dumpArguments(snapshot, file), context);

export async function* objectsOf(context: CommandContext, { objects }: Catalog): AsyncIterable<JsonObject> {
  const input = new PassThrough();
  const reading = pipeline(dump(context, objects, OBJECTS_FILE), input);
  reading.catch(() => {}); // the lines end with the same error
  try {
    for await (const line of createInterface({ input })) {
      const object = parseExactJson(line);
      if (!isJsonObject(object)) throw new Error('the backup has an entry that is not an object');
      yield object;
    }
    await reading;
  } finally {
    input.destroy();
  }
}

/** restic checks each piece against its hash as it reads it. */
export async function readOwnParts(context: CommandContext, { archive, objects }: Catalog): Promise<void> {
  for await (const _ of dump(context, archive, ARCHIVE_FILE));
  for await (const _ of dump(context, objects, OBJECTS_FILE));
}

/** What the backup lacks, and its warnings. */
export const notesOf = async ({ target }: CommandContext, { id }: Catalog): Promise<string[]> =>
  (await target.read(['dump', id, `/${CATALOG_FILE}`])).trim().split('\n').slice(1);

/** Runs `work` with the path of the archive, as `skiff restore` takes it. The file has no name on any disk. */
export async function withArchive<T>(
  context: CommandContext,
  { archive }: Catalog,
  work: (path: string) => Promise<T>,
): Promise<T> {
  const gzip = createGzip({ level: 1 });
  pipeline(dump(context, archive, ARCHIVE_FILE), gzip).catch(() => {}); // gzip ends with the same error
  await using file: FileHandle = await spool(gzip);
  return await work(`/dev/fd/${file.fd}`);
}
