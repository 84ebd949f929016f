// The commands of the container driver that read or write the user's files.
import { closeSync, existsSync, fstatSync, fsyncSync, openSync, renameSync, rmSync, statSync } from 'node:fs';
import { basename, dirname, posix, relative, resolve, sep } from 'node:path';
import type { Command } from 'commander';
import { checkReplaceable } from '../../backup/replaceable.ts';
import { consoleProgress } from '../../component-base/cli/progress.ts';
import { resolveSymlinks } from '../../data-dir/files.ts';
import { commandFor } from '../../data-dir/invocation.ts';
import { type DriverCluster, ensureVolume } from '../../driver/container.ts';
import { withImageArchive } from '../../driver/engine-images.ts';
import { execInNode, runningTarget, scratchPath } from '../../driver/exec.ts';
import { createHostDir } from '../../driver/host-dir.ts';
import { isShared, mountFlags, nodePath, notSharedMessage } from '../../driver/shared-paths.ts';
import { type DriverRequest, planCluster } from '../../driver/up.ts';
import { volumeTarget } from '../../driver/volume-target.ts';
import { ConfigurationError } from '../../utils/errors/configuration-error.ts';
import { messageOf } from '../../utils/errors/message-of.ts';
import { makeDirectorySync } from '../../utils/fs/make-directory.ts';
import { fileProblem } from '../../utils/fs/text-file.ts';
import { checkBackupFile } from '../commands/backup.ts';
import { readLoadArguments } from '../commands/image.ts';
import { commandLine } from './command-line.ts';

/** The container's path of a file of the host. Throws if it is not shared. */
export function sharedPath(cluster: DriverCluster, given: string): string {
  const path = resolveSymlinks(given);
  const { mounts } = cluster.record;
  if (isShared(path, mounts)) return nodePath(path);
  const dir = statSync(path, { throwIfNoEntry: false })?.isDirectory() ? path : dirname(path);
  throw new ConfigurationError(
    notSharedMessage(dir, mountFlags(mounts), (subcommand) => commandFor(cluster, subcommand)),
  );
}

function openInput(file: string): number {
  try {
    const fd = openSync(file, 'r');
    if (!fstatSync(fd).isDirectory()) return fd;
    closeSync(fd);
    throw new Error('is a directory');
  } catch (error) {
    throw new ConfigurationError(fileProblem(file, error));
  }
}

/** The command in the container knows the file by another name. */
function printAs(file: string, scratch: string, { code, stderr }: { code: number; stderr: string }): number {
  (code === 0 ? process.stdout : process.stderr).write(stderr.replaceAll(scratch, () => file));
  return code;
}

/** `backup` and `diagnostics`. The file appears complete or not at all, and belongs to the user. */
export async function writeArchive(cluster: DriverCluster, command: Command): Promise<number> {
  const [given = ''] = command.args;
  const file = resolveSymlinks(given);
  if (command.name() === 'backup') {
    checkBackupFile(given);
    await checkReplaceable(file, command.getOptionValue('volumes') === true);
    makeDirectorySync(dirname(file), 0o700);
  } else if (existsSync(file))
    throw new ConfigurationError(`${file} exists already: remove it, or choose another name.`);
  const target = await volumeTarget(cluster, consoleProgress());
  const [scratch, temporary] = [scratchPath(), `${file}.${process.pid}.new`];
  const args = commandLine(command, { path: (path) => sharedPath(cluster, path), operands: [scratch] });
  const discard = () => rmSync(temporary, { force: true });
  const interrupt = () => process.exit(1);
  const output = openSync(temporary, 'wx', 0o600);
  process.once('exit', discard).once('SIGINT', interrupt).once('SIGTERM', interrupt);
  const result = await execInNode(cluster, target, ['with-output', scratch, ...args], { output, errors: 'capture' });
  fsyncSync(output);
  closeSync(output);
  if (result.code === 0) renameSync(temporary, file);
  return printAs(file, scratch, result);
}

export async function restore(request: DriverRequest, command: Command): Promise<number> {
  const [file = ''] = command.args;
  checkBackupFile(file);
  const input = openInput(file);
  const plan = await planCluster(request);
  const target = await volumeTarget(plan.cluster, request.progress, async () => {
    if (!plan.stored) createHostDir(plan.cluster, request.name);
    await ensureVolume(plan.cluster);
  });
  const scratch = scratchPath();
  const omit = ['driver', 'image', 'base-image', 'mount', 'publish'];
  const args = commandLine(command, { omit, path: (path) => sharedPath(plan.cluster, path), operands: [scratch] });
  const result = await execInNode(plan.cluster, target, ['with-input', scratch, ...args], { input, errors: 'capture' });
  const code = printAs(file, scratch, result);
  if (code === 0 && !plan.stored)
    console.log('Not restored: --registry, --secure-port, --publish and --mount. Pass them to "skiff up" again.');
  return code;
}

/** Like the native command, it continues after a failure. */
export async function loadImages(cluster: DriverCluster, command: Command): Promise<number> {
  const { files, name } = readLoadArguments(command);
  const target = await runningTarget(cluster);
  const load = async (argument: string, file: string, imageName: string | undefined) => {
    const input = file === '-' ? 0 : openInput(file);
    const args = ['skiff', 'image', 'load', ...(imageName === undefined ? [] : [`--name=${imageName}`]), '-'];
    const { code, stderr } = await execInNode(cluster, target, args, { input, errors: 'capture' }).finally(
      () => input && closeSync(input),
    );
    process.stderr.write(argument === '-' ? stderr : stderr.replace('standard input', () => argument));
    return code;
  };
  let exitCode = 0;
  for (const argument of files) {
    const loading = withImageArchive(argument, (file, own) => load(argument, file, name ?? own), cluster.record.driver);
    const code = await loading.catch((error: unknown) => console.error(`skiff: ${messageOf(error)}`));
    if (code !== 0) exitCode = 1;
  }
  return exitCode;
}

/** A context or Dockerfile that is not shared is copied into the container for the build. */
export async function buildImage(cluster: DriverCluster, command: Command): Promise<number> {
  const { engine, record } = cluster;
  const target = await runningTarget(cluster);
  const context = resolveSymlinks(command.args[0] ?? '.');
  if (!statSync(context, { throwIfNoEntry: false })?.isDirectory())
    throw new ConfigurationError(`the build context ${context} is not a directory: correct the path`);
  const copies = new Map<string, string>();
  const path = (given: string): string => {
    const file = resolveSymlinks(given);
    if (isShared(file, record.mounts)) return nodePath(file);
    const inContext = relative(context, file).split(sep);
    if (file !== context && inContext[0] !== '..' && resolve(context, ...inContext) === file)
      return posix.join(path(context), ...inContext);
    const copy = copies.get(file) ?? `${scratchPath()}-${basename(file).replace(/\W/g, '_')}`;
    copies.set(file, copy);
    return copy;
  };
  const args = commandLine(command, { path, operands: [path(context)] });
  try {
    for (const [file, copy] of copies) await engine.run(['cp', file, `${target.container}:${copy}`]);
    return (await execInNode(cluster, target, ['skiff', ...args], { passEnvironment: true })).code;
  } finally {
    if (copies.size > 0)
      await engine.run(['exec', target.container, 'rm', '-rf', '--one-file-system', ...copies.values()]);
  }
}
