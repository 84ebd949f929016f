import { hostname } from 'node:os';
import { join } from 'node:path';
import { readStateFile, resolveSymlinks, stateFileText } from '../data-dir/files.ts';
import type { Component } from '../data-dir/layout.ts';
import { replaceFile } from '../utils/fs/replace-file.ts';
import { findProgram } from '../utils/process/find-program.ts';
import { flagValue } from './component-processes.ts';
import { nodeFlags } from './process.ts';

/** How to start a component: its flags except --data-dir, and the directory that relative paths refer to. */
export interface Launch {
  readonly args: readonly string[];
  readonly cwd: string;
  /** Set for the agent of a worker node, which runs in namespaces of its own. */
  readonly worker?: {
    readonly nsenterArgs: readonly string[];
    /** The skiff command that creates the namespaces at boot. */
    readonly provisionArgs: readonly string[];
    /** The systemd unit of the first node. */
    readonly after: string;
  };
}

/** Needed only to join. A token must not end up in a file or a systemd unit. */
const firstStartFlags = ['--token', '--token-file', '--join', '--ca-cert-hash'];
const joinFlags = [...firstStartFlags, '--server', '--certificate-authority'];

function withoutFlags(args: readonly string[], flags: readonly string[]): string[] {
  return args.filter((arg, i) => !flags.includes(arg.split('=', 1)[0] ?? '') && !flags.includes(args[i - 1] ?? ''));
}

/** The flags that start a component again after it ran in the foreground with `args`. */
export function restartArgs(component: Component, args: readonly string[], host = hostname()): string[] {
  const kept = withoutFlags(args, [
    '--data-dir',
    '--name',
    ...(firstStartFlags.some((flag) => flagValue(args, flag) !== undefined) ? joinFlags : []),
  ]);
  // The node's certificate is for this name, whatever the host is called later.
  const needsName = component === 'agent' && flagValue(args, '--node-name') === undefined;
  return needsName ? [...kept, '--node-name', host.toLowerCase()] : kept;
}

const fileOf = (dataDir: string, component: Component) => join(dataDir, `skiff-${component}.json`);

export const readLaunch = (dataDir: string, component: Component): Launch | undefined =>
  readStateFile(
    fileOf(dataDir, component),
    (fields) => ({ args: fields.strings('args'), cwd: fields.string('cwd') }),
    `delete it; "skiff ${component}" writes it again`,
  );

export function writeLaunch(dataDir: string, component: Component, launch: Launch): void {
  replaceFile(fileOf(dataDir, component), stateFileText(launch));
}

/** The program and arguments that run a component with the current Node.js and Skiff installation. */
export function commandLine(dataDir: string, component: Component, launch: Launch): [string, ...string[]] {
  const command = skiffCommandLine([component, '--data-dir', dataDir, ...launch.args]);
  return launch.worker ? [findProgram('nsenter') ?? 'nsenter', ...launch.worker.nsenterArgs, ...command] : command;
}

export const skiffCommandLine = (args: readonly string[]): [string, ...string[]] => [
  process.execPath,
  ...nodeFlags,
  resolveSymlinks(process.argv[1] ?? ''),
  ...args,
];
