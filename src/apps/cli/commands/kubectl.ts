import { homedir } from 'node:os';
import { Command } from 'commander';
import { codeCacheDirectory } from '../../../lib/fs/code-cache-files.ts';

export function kubectlCommand(): Command {
  return new Command('kubectl')
    .description('Run kubectl: a recent one on PATH, or else the matching release, which is downloaded once')
    .argument('[args...]', 'Arguments for kubectl')
    .helpOption(false)
    .allowUnknownOption()
    .passThroughOptions()
    .action(async (args: readonly string[]) => {
      const { findKubectl } = await import('../kubectl/find.ts');
      const { runInForeground } = await import('../../../lib/process/run-in-foreground.ts');
      const { platform, arch, env } = process;
      const kubectl = await findKubectl({ platform, arch, env, home: homedir() }, codeCacheDirectory(), console.error);
      process.exitCode = await runInForeground(kubectl, args);
    });
}
