import type { Command } from 'commander';
import { selectDataDir } from '../../data-dir/cluster-name.ts';

/** Gives --name to every command that has --data-dir and does not define --name itself. The action sees only `dataDir`. */
export function addClusterNameFlags(program: Command): void {
  const extended = new Set<Command>();
  const extend = (command: Command) => {
    const has = (flag: string) => command.options.some(({ long }) => long === flag);
    if (has('--data-dir') && !has('--name')) {
      const option = command.createOption('--name <cluster>', 'Name of the cluster, instead of --data-dir');
      const group = command.options.find(({ long }) => long === '--data-dir')?.helpGroupHeading;
      extended.add(command.addOption(option.helpGroup(group ?? 'Options:')));
    }
    command.commands.forEach(extend);
  };
  extend(program);
  // The program's hook runs before the commands' own, which may read the data directory.
  program.hook('preAction', (_, action) => {
    for (let command: Command | null = action; command; command = command.parent) {
      const { name } = command.opts<{ name?: string }>();
      if (extended.has(command) && name !== undefined) selectCluster(command, name);
    }
  });
}

/** Points the command's `dataDir` option at a named cluster. */
export function selectCluster(command: Command, name: string): void {
  const given =
    command.getOptionValueSource('dataDir') === 'cli' ? command.opts<{ dataDir: string }>().dataDir : undefined;
  command.setOptionValueWithSource('dataDir', selectDataDir(name, given), 'cli');
}
