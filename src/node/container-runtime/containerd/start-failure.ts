import { join } from 'node:path';
import { messageOf } from '../../../lib/errors/message-of.ts';

/** bbolt's errors for a bad header. Below the header it has no checksums, and crashes. */
const BAD_HEADER = /invalid database|checksum error|file size too small/;
const CRASH_IN_BOLT = /^goroutine \d+ .*\[running\]:\n(?:.+\n){0,12}\S*\/bbolt[./]/m;
/** These would not be mended by new data. */
const OF_THE_MACHINE = /no space left|read-only file system|out of memory|cannot allocate memory/;

export const showsDamage = (output: string): boolean =>
  (BAD_HEADER.test(output) || CRASH_IN_BOLT.test(output)) && !OF_THE_MACHINE.test(output);

const REPAIR_ADVICE =
  '. Add --repair to "skiff up" to set it aside. Objects and volumes stay, but containers lose their other files, and you must load images again';

export const damageFailure = (cause: string, dataDir: string): string =>
  `containerd's data in ${join(dataDir, 'root')} is damaged: ${cause}${REPAIR_ADVICE}`;

/** For a warning of a teardown, which may be part of the repair. */
export const withoutRepairAdvice = (error: unknown): string => messageOf(error).replace(REPAIR_ADVICE, '');

/** Why containerd did not start, from how its process `ended` and what that printed. */
export function startFailure(ended: string, output: string, dataDir: string): string {
  const reason = /^(?:containerd|panic|fatal error): (.{1,300})/m.exec(output)?.[1];
  const cause = reason ? `${ended} (${reason})` : ended;
  if (showsDamage(output)) return damageFailure(cause, dataDir);
  return `containerd did not start: ${cause}; see ${join(dataDir, 'containerd.log')}`;
}
