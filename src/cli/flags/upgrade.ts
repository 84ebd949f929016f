import { type Command, Option } from 'commander';
import { UsageError } from '../../component-base/cli/usage-error.ts';
import type { UpgradeFlags } from '../../host/upgrade/flags.ts';
import { readFlagFile } from './flag-file.ts';

const flags = {
  'skip-backup': 'Take no backup before changing to this build',
  'allow-downgrade': 'Start a control plane whose data a newer minor version has used',
};

export function addUpgradeFlags(command: Command): Command {
  for (const [name, description] of Object.entries(flags))
    command.addOption(new Option(`--${name}`, description).helpGroup('Upgrades (not stored):'));
  return command;
}

/** Each is a decision about one upgrade, so a --config file, which is used again, may not set it. */
export function readUpgradeFlags(command: Command): UpgradeFlags {
  const { config, skipBackup, allowDowngrade } = command.opts<UpgradeFlags & { config?: string }>();
  const stored = config && Object.keys(flags).find((name) => readFlagFile(config, command.options).has(name));
  if (stored) throw new UsageError(`--config: ${config}: remove ${stored}, and pass --${stored} when you need it`);
  return { skipBackup, allowDowngrade };
}

/** The same as arguments of another `skiff up`. */
export function upgradeArgs(command: Command): string[] {
  const { skipBackup, allowDowngrade } = readUpgradeFlags(command);
  return [...(skipBackup ? ['--skip-backup'] : []), ...(allowDowngrade ? ['--allow-downgrade'] : [])];
}
