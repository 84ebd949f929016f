import { type Command, Option } from 'commander';
import { lazyAction, type ProjectFlags, strictOption, subcommand, timeoutOption } from '../flags.ts';

export interface UpFlags extends ProjectFlags {
  readonly build?: boolean;
  readonly pull?: 'always' | 'missing' | 'never' | 'build';
  readonly quietPull?: boolean;
  readonly quietBuild?: boolean;
  readonly forceRecreate?: boolean;
  readonly alwaysRecreateDeps?: boolean;
  readonly renewAnonVolumes?: boolean;
  readonly wait?: boolean;
  readonly waitTimeout: number;
  readonly removeOrphans?: boolean;
}

export const addUp = (compose: Command): Command =>
  subcommand(compose, 'up')
    .description('Build missing images, and start or update the services in dependency order')
    .argument('[service...]', 'Only these services and their dependencies')
    .option('--build', 'Build images even if the nodes have them')
    .option('--no-build', 'Build no image, even if it is missing')
    .addOption(
      new Option('--pull <policy>', 'Use this instead of each pull_policy').choices([
        'always',
        'missing',
        'never',
        'build',
      ]),
    )
    .option('--quiet-pull', 'Do not report pulls')
    .option('--quiet-build', "Show the builder's output only if it fails")
    .option('--force-recreate', 'Replace the containers of the named services, or of all, even if nothing has changed')
    .option('--always-recreate-deps', "Replace the containers of the named services' dependencies")
    .option('-V, --renew-anon-volumes', 'Like --force-recreate, with new anonymous volumes; the old ones are kept')
    .option('-d, --detach', 'Run in the background, which is always the case')
    .option('--wait', 'Wait until the services are healthy')
    .addOption(timeoutOption())
    .option('--remove-orphans', 'Remove services that the files no longer have')
    .addOption(strictOption())
    .action(lazyAction(async () => (await import('../actions/up.ts')).up));
