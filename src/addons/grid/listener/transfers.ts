import { pipeline } from 'node:stream/promises';
import { outputTooLarge } from '../boinc/task-errors.ts';
import { type Assignment, findFile, findTask, type OutputSlot, wasGranted } from '../boinc/task-files.ts';
import { readUpload, type UploadRequest, uploadReply } from '../boinc/upload.ts';
import { uploadedFile } from '../core/quorum.ts';
import type { Caller, Project } from '../project/project.ts';
import { CHUNK_BYTES } from '../storage/data-file.ts';
import { beginXml, bodyOf, type Exchange, HttpError, sendXml } from './exchange.ts';
import type { RateLimits } from './rate-limits.ts';

/** The batch's own limit applies once the header has named the task. */
export const MAX_UPLOAD_BYTES = 2 ** 30 + 2 ** 13;

/** A client gives a transfer up after five minutes at less than 10 bytes a second. */
const SILENCE_MS = 240_000;
/** Sent once a second. */
const PADDING = ' '.repeat(64);

export const unknownTask = (): HttpError => new HttpError(404, 'this account has no such running task');

export async function download(
  project: Project,
  limits: RateLimits,
  caller: Caller,
  name: string,
  exchange: Exchange,
): Promise<void> {
  const { request, response } = exchange;
  const find = () => findFile(project, caller, name);
  if (!find() && wasGranted(project, caller, name)) {
    // A refusal would make the client back off. It ends the transfer itself once a scheduler reply has aborted the task.
    await limits.hold(caller.account, exchange, SILENCE_MS, async () => find() !== undefined);
    if (!find()) throw new HttpError(503, 'the task has ended');
  }
  const { data, file } = find() ?? {};
  if (!data || !file) throw new HttpError(404, 'no running task of this account needs such a file');
  const total = file.size;
  // Clients resume with this one form of range.
  const start = Number(/^bytes=(\d{1,15})-$/.exec(request.headers.range ?? '')?.[1] ?? 0);
  if (start > 0 && start >= total) throw new HttpError(416, `the file has ${total} bytes`);
  const size = total - start;
  const small =
    'bytes' in file
      ? file.bytes.subarray(start)
      : size <= CHUNK_BYTES && (await data.read({ offset: file.offset + start, size }));
  response.writeHead(start > 0 ? 206 : 200, {
    'content-type': 'application/octet-stream',
    'content-length': size,
    ...(start > 0 && { 'content-range': `bytes ${start}-${total - 1}/${total}` }),
  });
  if (small) response.end(small);
  else if ('offset' in file) await pipeline(data.chunks({ offset: file.offset + start, size }), response);
}

/** If there is none, the batch waits until there is. */
async function hasRoom(project: Project, { run, task }: Assignment, size: number): Promise<boolean> {
  if ((await project.disk.hasRoomFor(size)) && run.writeError === undefined) return true;
  run.awaitedBytes = Math.max(run.awaitedBytes, size);
  run.deadlines.refuseUpload(task, project.clock.now());
  return false;
}

/** Throws an HttpError if the output is not stored. */
export async function storeOutput(
  project: Project,
  { run, task, part }: OutputSlot,
  size: number,
  body: AsyncIterable<Buffer>,
): Promise<void> {
  if (size > run.maxOutputBytes) throw new HttpError(413, outputTooLarge(run.spec));
  if (!(await hasRoom(project, { run, task }, size))) throw new HttpError(507, "the server's disk is nearly full");
  const refusal = await run.storeOutput(task, size, body, part);
  if (refusal === 'busy') throw new HttpError(503, 'another upload of this output is in progress');
  if (refusal) throw new HttpError(400, 'the output does not have the announced size');
}

/**
 * Keeps an upload open for as long as the disk is full, since a client doubles its delay after each failed one. The
 * reply comes first and the padding after it, because the client parses only the first 4 KiB.
 */
async function awaitRoom(
  project: Project,
  limits: RateLimits,
  caller: Caller,
  { name, size }: { readonly name: string; readonly size: number },
  exchange: Exchange,
): Promise<void> {
  const { response } = exchange;
  await limits.hold(caller.account, exchange, Number.POSITIVE_INFINITY, async () => {
    const slot = findTask(project, caller, name);
    if (!slot || size > slot.run.maxOutputBytes || (await hasRoom(project, slot, size))) return true;
    if (!response.headersSent) beginXml(exchange, uploadReply('stored', { file_size: size }));
    if (!response.writableNeedDrain) response.write(PADDING);
    return false;
  });
}

/** Returns how many bytes of the file the server has. */
async function takeUpload(project: Project, caller: Caller, { name, file }: UploadRequest): Promise<number> {
  const slot = findTask(project, caller, name);
  if (!slot) {
    if (!wasGranted(project, caller, name)) throw unknownTask();
    // The task is no longer wanted, and a refusal would make the client back off.
    for await (const _ of file?.body ?? []);
    return 0;
  }
  if (file) await storeOutput(project, slot, file.size, file.body);
  const stored = uploadedFile(slot.task, slot.part);
  // A client that missed the reply to its upload learns from the size that it is done.
  if (stored && !file) await slot.run.flush();
  return stored?.size ?? 0;
}

/** BOINC's file upload handler, which reports errors in its body. */
export async function upload(project: Project, limits: RateLimits, caller: Caller, exchange: Exchange): Promise<void> {
  const { response } = exchange;
  try {
    const request = await readUpload(bodyOf(exchange, MAX_UPLOAD_BYTES));
    if (request.file) await awaitRoom(project, limits, caller, { ...request, size: request.file.size }, exchange);
    if (response.closed) return;
    const size = await takeUpload(project, caller, request);
    if (response.headersSent) response.end();
    else sendXml(exchange, uploadReply('stored', { file_size: size }));
  } catch (error) {
    if (!(error instanceof HttpError) || response.headersSent) throw error;
    sendXml(exchange, uploadReply(error.status >= 500 ? 'retry' : 'refused', { message: error.message }));
  }
}
