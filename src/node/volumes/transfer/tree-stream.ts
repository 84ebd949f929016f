// A local-path volume as a stream. GNU tar does the work, because Node cannot read extended attributes.
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { pipeline } from 'node:stream/promises';
import { isError } from '../../../lib/errors/is-error.ts';
import { systemEnv } from '../../../lib/process/run.ts';
import { spawnProgram } from '../../../lib/process/spawn-piped.ts';
import { runStorageTool } from '../../../lib/process/storage-tool.ts';
import { SLOW_TOOL } from '../images/image.ts';
import { EXCLUDE_LONG_PATHS } from './long-paths.ts';

/** ACLs are extended attributes too. SELinux labels belong to the host. */
const METADATA = ['--numeric-owner', '--xattrs', '--xattrs-include=*', '--xattrs-exclude=security.selinux'];
/** The arguments of GNU tar that write this stream, before those that select the files. */
export const CREATE_TAR = ['--create', '--file=-', '--format=posix', '--sparse', ...METADATA];
const MAX_MESSAGES = 20;
/** tar(1): some files changed while they were read. */
const CHANGED = 1;

function startTar(args: readonly string[]) {
  // It would otherwise take a backslash in a directory's name for an escape.
  const { child, kill } = spawnProgram('tar', ['--no-unquote', ...args], { env: systemEnv() });
  const messages: string[] = [];
  createInterface(child.stderr).on('line', (line) => {
    // The last ones, which include a fatal error.
    if (messages.push(line.slice(0, 300).replace(/\p{Cc}/gu, '?')) > MAX_MESSAGES) messages.shift();
  });
  const closed = once(child, 'close');
  closed.catch(() => {}); // awaited by the caller
  const failure = () => new Error(`GNU tar failed: ${messages.slice(-3).join('; ') || child.signalCode}`);
  return { child, kill, messages, closed, failure };
}

/** A tar archive of the directory, without what `findLongPath` reports. `warn` gets what changed or else was left out. */
export function packTree(dir: string, warn: (text: string) => void, readList?: string): AsyncIterable<Buffer> {
  const listing = readList ? ['--verbose', '--quoting-style=literal', `--index-file=${readList}`] : [];
  return packEntries([...listing, '--sort=name', '--one-file-system', ...EXCLUDE_LONG_PATHS, '-C', dir, '.'], warn);
}

/** The same for the entries that these arguments of tar select. */
export async function* packEntries(selection: readonly string[], warn: (text: string) => void): AsyncIterable<Buffer> {
  const { child, kill, messages, closed, failure } = startTar([...CREATE_TAR, ...selection]);
  try {
    yield* child.stdout;
    await closed;
  } finally {
    kill('SIGKILL');
  }
  if (child.exitCode !== 0 && child.exitCode !== CHANGED) throw failure();
  for (const message of messages) warn(message.replace(/^tar: /, ''));
}

/** Extracts into an empty directory and syncs it. Any warning, such as an attribute that cannot be set, is a failure. */
export async function unpackTree(dir: string, chunks: AsyncIterable<Buffer>): Promise<void> {
  const fixed = ['--extract', '--file=-', '--same-owner', '--same-permissions', '--warning=no-timestamp'];
  // It would otherwise exit before the end of the stream, which tells whether the sender succeeded.
  const args = [...fixed, '--ignore-zeros', '--delay-directory-restore', ...METADATA, '-C', dir];
  const { child, messages, closed, failure } = startTar(args);
  child.stdout.resume();
  try {
    await pipeline(chunks, child.stdin);
  } catch (error) {
    const isBrokenPipe = isError(error) && 'syscall' in error && error.syscall === 'write';
    await closed;
    throw isBrokenPipe ? failure() : error;
  }
  await closed;
  if (child.exitCode !== 0 || messages.length > 0) throw failure();
  await runStorageTool('sync', ['--file-system', dir], SLOW_TOOL);
}
