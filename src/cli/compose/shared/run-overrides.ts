// The flags of `run` as a last Compose file, so that they have the syntax and the checks of the file's keys.
import { resolve } from 'node:path';
import { UsageError } from '../../../component-base/cli/usage-error.ts';
import { parseEnvFile } from '../../../compose/file/env-file.ts';
import type { Host } from '../../../compose/file/host.ts';
import { reading } from '../../../compose/file/host.ts';
import type { Tree } from '../../../compose/file/tree.ts';
import type { RunFlags } from '../commands/run.ts';

export const COMMAND_LINE = 'command line';

type Value = string | null | undefined | readonly Value[] | { readonly [key: string]: Value };

/** "$" is doubled, since the tree is interpolated. */
function treeOf(value: Exclude<Value, undefined>, path: string): Tree {
  const at = { file: COMMAND_LINE, line: 1, path };
  if (value === null || typeof value === 'string') return { at, value: value?.replaceAll('$', '$$$$') ?? null };
  const entries = Object.entries(value).flatMap(([key, entry]): [string, Tree][] =>
    entry === undefined ? [] : [[key, treeOf(entry, Array.isArray(value) ? path : `${path}${path && '.'}${key}`)]],
  );
  return { at, value: Array.isArray(value) ? entries.map(([, item]) => item) : new Map(entries) };
}

export function runOverrides(service: string, command: readonly string[], flags: RunFlags, host: Host): Tree[] {
  const { entrypoint, volume = [], label } = flags;
  const bare = label?.find((entry) => !entry.includes('='));
  if (bare !== undefined) throw new UsageError(`the label "${bare}" is not NAME=VALUE`);
  const fromFiles = (flags.envFromFile ?? []).flatMap((file) => {
    const text = reading(host, resolve(host.cwd, file), undefined, host.readText);
    return [
      ...parseEnvFile(
        text,
        file,
        (name) => host.env[name],
        () => {},
      ),
    ].map((pair) => pair.join('='));
  });
  // Relative to the working directory, not to the project.
  const volumes = volume.map((entry) => entry.replace(/^\.[^:]*(?=:)/, (source) => resolve(host.cwd, source)));
  const named = volumes.flatMap((entry) => /^(\w[\w.-]*):/.exec(entry)?.[1] ?? []);
  const definition = {
    command: command.length > 0 || entrypoint !== undefined ? command : undefined,
    entrypoint,
    environment: [...fromFiles, ...(flags.env ?? [])],
    user: flags.user,
    working_dir: flags.workdir,
    labels: label,
    volumes,
    ports: flags.publish,
    cap_add: flags.capAdd,
    cap_drop: flags.capDrop,
  };
  return [
    treeOf({ services: { [service]: definition }, volumes: Object.fromEntries(named.map((name) => [name, null])) }, ''),
  ];
}
