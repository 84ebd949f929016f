// `restic unlock` tests for a lock's process by sending it SIGHUP. After a reboot, or in a lock that a node has
// written, that may be any process. So the decision is made here.
import { readFile } from 'node:fs/promises';
import { hostname } from 'node:os';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { Fields } from '../../../lib/json-fields.ts';
import { jsonParse } from '../../../lib/json-parse.ts';
import { type Repository, type ResticOptions, runRestic } from '../../../node/volumes/exports.ts';

/** As in restic, which renews a lock every five minutes. */
const STALE_MS = 30 * 60_000;
/** Reading one takes half a second. */
const MAX_LOCKS = 200;

async function isStale(lock: Fields, now: number): Promise<boolean> {
  if (Math.abs(now - Date.parse(lock.string('time'))) > STALE_MS) return true;
  if (lock.string('hostname') !== hostname() || process.platform !== 'linux') return false;
  const state = await readFile(`/proc/${lock.number('pid')}/stat`, 'utf8').catch(() => ''); // it has exited
  return !/^\d+ \(restic\) [^Z]/.test(state);
}

/** Runs `work`, and once more if all the locks in its way were stale. */
export function despiteStaleLocks<T>(
  repository: Repository,
  options: ResticOptions,
  work: () => Promise<T>,
): Promise<T> {
  const run = (...args: string[]) => runRestic(repository, [...args, '--no-lock'], options);
  return work().catch(async (error: unknown) => {
    if (!/already locked|lock was created at/.test(messageOf(error))) throw error;
    const ids = (await run('list', 'locks')).split('\n').filter(Boolean);
    if (ids.length > MAX_LOCKS) throw error;
    for (const id of ids) {
      if (await isStale(new Fields(jsonParse(await run('cat', 'lock', id))), options.clock.now())) continue;
      throw new Error('another restic has locked the repository; if it has died, its lock expires after 30 minutes');
    }
    await run('unlock', '--remove-all');
    return work();
  });
}
