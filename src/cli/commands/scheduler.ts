import { Command } from 'commander';
import type { StandaloneSchedulerOptions } from '../../cluster/scheduler/scheduler.ts';
import { parsePort } from '../../component-base/cli/usage-error.ts';
import { booleanOption, logLevelOption } from '../../component-base/cli/values.ts';
import { defaultDataDir } from '../../data-dir/paths.ts';
import { featureGatesOption } from '../flags/features.ts';

/** Flag names match kube-scheduler's. */
export function schedulerCommand(): Command {
  return new Command('scheduler')
    .description('Run a standalone scheduler in the foreground')
    .option('--config <file>', 'KubeSchedulerConfiguration: profiles, plugins, extenders, leader election')
    .option(
      '--kubeconfig <file>',
      'Kubeconfig to use (default: clientConnection.kubeconfig, then DATA_DIR/admin.kubeconfig)',
    )
    .option('--data-dir <dir>', 'Data directory', defaultDataDir)
    .addOption(
      booleanOption(
        'leader-elect',
        'Schedule only while holding the leader lease (default: from --config, otherwise true)',
      ),
    )
    .option(
      '--secure-port <port>',
      'HTTPS port for /healthz, /livez, /readyz and /metrics, usually 10259 (default: disabled)',
      parsePort,
    )
    .option('--bind-address <address>', 'IP address to listen on for --secure-port', '0.0.0.0')
    .addOption(featureGatesOption())
    .addOption(logLevelOption())
    .addHelpText(
      'after',
      `
To run as a second scheduler, set a unique schedulerName in the profile (pods select it with
spec.schedulerName) and a unique leaderElection.resourceName.
To replace the built-in scheduler, start the server with --disable-scheduler.`,
    )
    .action(async (options: StandaloneSchedulerOptions & { readonly logLevel: string }) => {
      const { runScheduler } = await import('../../cluster/scheduler/run.ts');
      await runScheduler(options);
    });
}
