import { Command } from 'commander';
import { addBuild } from './commands/build.ts';
import { addConvert } from './commands/convert.ts';
import { addDown } from './commands/down.ts';
import { addLogs } from './commands/logs.ts';
import { addPs } from './commands/ps.ts';
import { addPull } from './commands/pull.ts';
import { addUp } from './commands/up.ts';
import { withProjectFlags } from './flags.ts';

/** In the order of the help. Each has its flags in commands/ and its implementation in actions/. */
const SUBCOMMANDS = [
  addUp,
  addDown,
  addPs,
  addLogs,
  addBuild,
  addPull,
  // Needs no cluster.
  addConvert,
];

export function composeCommand(): Command {
  const compose = withProjectFlags(new Command('compose'))
    .description('Run Compose and Swarm stack files')
    .enablePositionalOptions()
    .addHelpText(
      'after',
      '\nExample:\n  skiff compose up --wait\n  skiff compose logs --follow web\n  skiff compose down',
    );
  for (const add of SUBCOMMANDS) add(compose);
  return compose;
}
