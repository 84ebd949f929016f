import type { Command } from 'commander';
import type { Entries } from './report.ts';

/** Lists every command, alias, argument, flag and choice. Hidden ones count, because old scripts and units use them. */
export function commandEntries(command: Command, parent = 'command'): Entries {
  const path = `${parent} ${command.name()}`;
  const choices = (key: string, values: readonly string[] = []) =>
    values.map((value) => [`${key}=${value}`, ''] as const);
  return new Map([
    ...[command.name(), ...command.aliases()].map((name) => [`${parent} ${name}`, ''] as const),
    ...command.registeredArguments.flatMap((argument, index) => [
      [
        `${path} $${index + 1}`,
        `${argument.required ? 'required' : 'optional'}${argument.variadic ? ' list' : ''}`,
      ] as const,
      ...choices(`${path} $${index + 1}`, argument.argChoices),
    ]),
    ...command.options.flatMap((option) => [
      ...[option.short, option.long].flatMap((flag) =>
        flag ? [[`${path} ${flag}`, /[<[].*/.exec(option.flags)?.[0] ?? ''] as const] : [],
      ),
      ...choices(`${path} ${option.long}`, option.argChoices),
    ]),
    ...command.commands.flatMap((sub) => [...commandEntries(sub, path)]),
  ]);
}
