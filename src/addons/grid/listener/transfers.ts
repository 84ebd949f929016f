import { pipeline } from 'node:stream/promises';
import { outputTooLarge } from '../boinc/task-errors.ts';
import { type Assignment, findFile, findTask, type OutputSlot, wasGranted } from '../boinc/task-files.ts';
import { readUpload, uploadReply } from '../boinc/upload.ts';
import { uploadedFile } from '../core/quorum.ts';
import type { Caller, Project } from '../project/project.ts';
import { CHUNK_BYTES } from '../storage/data-file.ts';
import { bodyOf, type Exchange, HttpError, sendXml } from './exchange.ts';
import type { RateLimits } from './rate-limits.ts';

/** The batch's own limit applies once the header has named the task. */
export const MAX_UPLOAD_BYTES = 2 ** 30 + 2 ** 13;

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
    await limits.hold(caller.account, exchange, async () => find() !== undefined);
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
  if (await project.disk.hasRoomFor(size)) return true;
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

/** BOINC's file upload handler, which reports errors in its body. */
export async function upload(project: Project, limits: RateLimits, caller: Caller, exchange: Exchange): Promise<void> {
  try {
    const { name, file } = await readUpload(bodyOf(exchange, MAX_UPLOAD_BYTES));
    const assignment = findTask(project, caller, name);
    if (!assignment) {
      if (!wasGranted(project, caller, name)) throw unknownTask();
      // The task is no longer wanted, and a refusal would make the client back off.
      for await (const _ of file?.body ?? []);
      return sendXml(exchange, uploadReply('stored', { file_size: 0 }));
    }
    if (file && file.size <= assignment.run.maxOutputBytes)
      await limits.hold(caller.account, exchange, () => hasRoom(project, assignment, file.size));
    if (file) await storeOutput(project, assignment, file.size, file.body);
    else await assignment.run.flush();
    // A client that missed the reply to its upload learns from the size that it is done.
    sendXml(exchange, uploadReply('stored', { file_size: uploadedFile(assignment.task, assignment.part)?.size ?? 0 }));
  } catch (error) {
    if (!(error instanceof HttpError)) throw error;
    sendXml(exchange, uploadReply(error.status >= 500 ? 'retry' : 'refused', { message: error.message }));
  }
}
