import { Command } from 'commander';
import { defaultDataDir } from '../../cluster/data-dir/paths.ts';
import type { StandaloneSchedulerOptions } from '../../cluster/scheduler/scheduler.ts';
import { featureGatesOption } from '../flags/features.ts';
import { booleanOption, logLevelOption } from '../flags/values.ts';
import { parsePort } from '../usage-error.ts';

/** Flags carry kube-scheduler's names. */
export function schedulerCommand(): Command {
  return new Command('scheduler')
    .description('Run a standalone scheduler in the foreground')
    .option('--config <file>', 'KubeSchedulerConfiguration: profiles, plugins, extenders, leader election')
    .option(
      '--kubeconfig <file>',
      "server and credentials; default: clientConnection.kubeconfig, else the administrator's in the data directory",
    )
    .option('--data-dir <dir>', 'where the cluster keeps everything', defaultDataDir)
    .addOption(
      booleanOption('leader-elect', 'place pods only while holding the lease (default: as configured, else true)'),
    )
    .option(
      '--secure-port <port>',
      'serve /healthz, /livez, /readyz and /metrics over HTTPS; usually 10259 (default: no port)',
      parsePort,
    )
    .option('--bind-address <address>', 'address that --secure-port listens on', '0.0.0.0')
    .addOption(featureGatesOption())
    .addOption(logLevelOption())
    .addHelpText(
      'after',
      `
Beside the server's scheduler: give the profile a schedulerName of its own, which pods name in
spec.schedulerName, and leaderElection a resourceName of its own.
In its place: start the server with --disable-scheduler.`,
    )
    .action(async (options: StandaloneSchedulerOptions & { readonly logLevel: string }) => {
      const { runScheduler } = await import('../../cluster/run.ts');
      await runScheduler(options);
    });
}
