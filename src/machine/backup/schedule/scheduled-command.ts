// The command's end of command-runner.ts.
import { type EventEmitter, once } from 'node:events';
import { utimes } from 'node:fs/promises';
import type { Snapshot } from '../../../control-plane/store/snapshot.ts';
import type { BaseContext } from '../model/context.ts';
import { openTarget } from '../repository/context.ts';
import { Directory, probeDirectory } from './directory.ts';
import { directoryPlan } from './flags.ts';
import type { Job, Outcome, Reply, Request } from './messages.ts';
import { repositoryDestination } from './repository.ts';
import { runBackup } from './run-backup.ts';

const BEAT_MS = 5000;

/** The IPC channel to the server. */
type Server = EventEmitter & Pick<NodeJS.Process, 'send' | 'channel'>;

/** A failure means that the server is gone, which ends the command. */
const send = (server: Server, request: Request) => server.send?.(request, undefined, undefined, () => {});

async function ask(server: Server, request: Request, signal: AbortSignal): Promise<Reply> {
  send(server, request);
  const [reply = {}]: Reply[] = await once(server, 'message', { signal });
  if (reply.error !== undefined) throw new Error(reply.error);
  return reply;
}

async function borrowSnapshot(server: Server, signal: AbortSignal): Promise<Snapshot> {
  const { revision = 0 } = await ask(server, { type: 'open' }, signal);
  let isReading = false;
  return {
    revision,
    async *records(prefix) {
      if (isReading) throw new Error("the server's snapshot has only one cursor");
      isReading = true;
      try {
        for (
          let reply = await ask(server, { type: 'seek', prefix }, signal);
          reply.records;
          reply = await ask(server, { type: 'next' }, signal)
        )
          yield* reply.records;
      } finally {
        isReading = false;
      }
    },
    close: async () => void (await ask(server, { type: 'close' }, signal)),
  };
}

/** `skiff backup create --if-due`. */
export async function runScheduled(base: BaseContext, server: Server = process): Promise<void> {
  const ended = new AbortController();
  const signal = AbortSignal.any([ended.signal, ...(base.signal ? [base.signal] : [])]);
  // A server of 0.3.0 opens no channel.
  if (!server.send) return void (await runJob(server, { ...base, signal }, {}));
  server.once('disconnect', () => ended.abort(new Error('the server has ended')));
  try {
    const { job = {} } = await ask(server, { type: 'job' }, signal);
    if (!job.probe) void showLife(server, { ...base, signal }, job);
    await ask(server, { type: 'done', outcome: await runJob(server, { ...base, signal }, job) }, signal);
  } finally {
    ended.abort();
    server.channel?.unref();
  }
}

/** Falls silent while the directory's disk does not answer. Each restic is watched by itself. */
async function showLife(
  server: Server,
  { paths, clock, signal }: Required<BaseContext>,
  { directory }: Job,
): Promise<void> {
  while (!signal.aborted) {
    // An error is an answer too.
    if (directory) await utimes(directoryPlan(directory, paths).target, new Date(), new Date()).catch(() => {});
    send(server, { type: 'alive' });
    await clock.sleep(BEAT_MS, signal);
  }
}

async function runJob(server: Server, base: Required<BaseContext>, job: Job): Promise<Outcome> {
  if (job.probe) return probeDirectory(job.probe).then(() => ({}));
  if (!job.directory) return runBackup(base, repositoryDestination(openTarget(base)), false).then(() => ({}));
  const directory = new Directory(base, job.directory, () => borrowSnapshot(server, base.signal));
  const foundAt = job.maySkip ? await directory.recentBackup() : undefined;
  return foundAt ? { foundAt } : { result: await runBackup(base, directory, false) };
}
