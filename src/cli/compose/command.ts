import { Command, Option } from 'commander';
import { addBuild } from './commands/build.ts';
import { addConfig } from './commands/config.ts';
import { addConvert } from './commands/convert.ts';
import { addCp } from './commands/cp.ts';
import { addCreate } from './commands/create.ts';
import { addDown } from './commands/down.ts';
import { addExec } from './commands/exec.ts';
import { addImages } from './commands/images.ts';
import { addKill } from './commands/kill.ts';
import { addLogs } from './commands/logs.ts';
import { addLs } from './commands/ls.ts';
import { addPort } from './commands/port.ts';
import { addPs } from './commands/ps.ts';
import { addPull } from './commands/pull.ts';
import { addRestart } from './commands/restart.ts';
import { addRm } from './commands/rm.ts';
import { addRun } from './commands/run.ts';
import { addScale } from './commands/scale.ts';
import { addStart } from './commands/start.ts';
import { addStop } from './commands/stop.ts';
import { addTop } from './commands/top.ts';
import { addUnsupported } from './commands/unsupported.ts';
import { addUp } from './commands/up.ts';
import { addVersion } from './commands/version.ts';
import { addWait } from './commands/wait.ts';
import { addWatch } from './commands/watch.ts';
import { refusing, withProjectFlags } from './flags.ts';

/** In the order of the help. Each has its flags in commands/ and its implementation in actions/. */
const SUBCOMMANDS = [
  addUp,
  addDown,
  addPs,
  addLogs,
  addExec,
  addRun,
  addRestart,
  addStop,
  addStart,
  addKill,
  addRm,
  addBuild,
  addPull,
  addWatch,
  addCreate,
  addScale,
  addWait,
  addCp,
  addPort,
  addTop,
  addImages,
  addLs,
  addConfig,
  addConvert,
  addVersion,
  addUnsupported,
];

const UNSUPPORTED_FLAGS = {
  '--dry-run': 'use "skiff compose convert | kubectl diff -f -"',
  '--parallel <count>': 'independent services always start together: order them with depends_on',
  '--compatibility': '"deploy" always applies, and names never have underscores: leave it out',
  '--all-resources': 'only the volumes and networks that a service uses are created',
  '--verbose': 'set SKIFF_DEBUG=1',
  '--workdir <dir>': 'use --project-directory',
  '--insecure-registry <host>': 'Compose files are not read from registries',
  '-v, --version': 'use "skiff compose version"',
};

export function composeCommand(): Command {
  const compose = refusing(withProjectFlags(new Command('compose')), UNSUPPORTED_FLAGS)
    .description('Run Compose and Swarm stack files')
    .addOption(new Option('--ansi <when>', 'When to print colors (default: auto)').choices(['auto', 'always', 'never']))
    .addOption(new Option('--no-ansi', 'Print no colors').hideHelp())
    .addOption(
      new Option('--progress <style>', 'Progress is always plain lines; "quiet" prints none').choices([
        'auto',
        'tty',
        'plain',
        'quiet',
      ]),
    )
    .enablePositionalOptions()
    .addHelpText(
      'after',
      '\nExample:\n  skiff compose up --wait\n  skiff compose logs --follow web\n  skiff compose down',
    );
  for (const add of SUBCOMMANDS) add(compose);
  return compose;
}
