// The command line that the user typed, for the Skiff in the container.

import type { Command, Option } from 'commander';
import { lineage } from '../flags/lineage.ts';

interface GivenOption {
  readonly option: Option;
  readonly value: string | undefined;
}

const given = new WeakMap<Command, GivenOption[]>();

/** Keeps the text of each flag. Commander keeps only what its parser made of it. */
export function recordOptions(command: Command): void {
  const list: GivenOption[] = [];
  given.set(command, list);
  for (const option of command.options)
    command.on(`option:${option.name()}`, (value?: string | null) => list.push({ option, value: value ?? undefined }));
  command.commands.forEach(recordOptions);
}

export interface Rewrite {
  /** Flags to leave out, besides those that select the cluster. */
  readonly omit?: readonly string[];
  /** Translates the value of a flag that names a file or directory. */
  readonly path: (value: string) => string;
  readonly operands?: readonly string[];
}

export function commandLine(action: Command, { omit = [], path, operands = action.args }: Rewrite): string[] {
  const word = ({ option, value }: GivenOption) => {
    if (value === undefined) return `--${option.name()}`;
    return `--${option.name()}=${/<(file|dir)>/.test(option.flags) && value !== '-' ? path(value) : value}`;
  };
  const words = lineage(action).flatMap((command) => [
    command.name(),
    ...(given.get(command) ?? [])
      .filter(({ option }) => !['data-dir', 'name', 'context', 'kubeconfig', ...omit].includes(option.name()))
      .map(word),
  ]);
  return [...words, '--', ...operands];
}
