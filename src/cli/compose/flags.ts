// The flags that all Compose subcommands share.
import { type Command, InvalidArgumentError, Option } from 'commander';
import { repeatedOption } from '../../component-base/cli/values.ts';
import { defaultDataDir } from '../../data-dir/paths.ts';

export interface ProjectFlags {
  readonly file?: readonly string[];
  readonly envFile?: readonly string[];
  readonly profile?: readonly string[];
  readonly projectName?: string;
  readonly projectDirectory?: string;
  readonly dataDir: string;
  readonly kubeconfig?: string;
  readonly strict?: boolean;
}

export function wholeNumber(text: string): number {
  if (!/^\d{1,9}$/.test(text)) throw new InvalidArgumentError('Expected a whole number.');
  return Number(text);
}

const FILE_HELP = 'Compose file, or "-" for standard input; later files override earlier ones (repeatable)';

/** These may come before the subcommand, as in Docker Compose, or after it. */
export const withProjectFlags = (command: Command, fileFlags = '-f, --file <file>'): Command =>
  command
    .addOption(repeatedOption(fileFlags, FILE_HELP))
    .option(
      '-p, --project-name <name>',
      'Name of the project and its namespace (default: from the file or its directory)',
    )
    .option(
      '--project-directory <dir>',
      "Base of relative paths and place of .env (default: the first file's directory)",
    )
    .addOption(repeatedOption('--env-file <file>', 'Variables for interpolation, instead of .env (repeatable)'))
    .addOption(repeatedOption('--profile <name>', 'Enable the services of a profile, or all with "*" (repeatable)'));

const withClusterFlags = (command: Command): Command =>
  command
    .option('--data-dir <dir>', 'Data directory of the cluster', defaultDataDir)
    .option('--kubeconfig <file>', 'Kubeconfig to use (default: DATA_DIR/admin.kubeconfig)');

export const strictOption = () => new Option('--strict', 'Fail on warnings, such as an unsupported key');
export const timeoutOption = () =>
  new Option('--wait-timeout <seconds>', 'Longest wait for the services').argParser(wholeNumber).default(600);

/** A subcommand with the project and cluster flags. */
export const subcommand = (compose: Command, name: string, fileFlags?: string): Command =>
  withClusterFlags(withProjectFlags(compose.command(name), fileFlags));

export function flagsOf<Flags extends ProjectFlags>(command: Command): Flags {
  const [outer, own] = [command.parent?.opts<Partial<ProjectFlags>>(), command.opts<Flags>()];
  const both = (key: 'file' | 'envFile' | 'profile') =>
    outer?.[key] ? [...outer[key], ...(own[key] ?? [])] : own[key];
  return { ...outer, ...own, file: both('file'), envFile: both('envFile'), profile: both('profile') };
}

type Action<Flags> = (flags: Flags, operands: readonly string[]) => void | Promise<void>;

/** A Commander action that loads its implementation on demand, so that other commands start without it. */
export const lazyAction = <Flags extends ProjectFlags>(load: () => Promise<Action<Flags>>) =>
  async function (this: Command): Promise<void> {
    await (await load())(flagsOf<Flags>(this), this.args);
  };
