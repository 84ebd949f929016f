import { Command } from 'commander';
import { loadScheduler, type StandaloneSchedulerOptions } from '../../../daemons/exports.ts';
import type { ClusterFlags } from '../../../kube/component-base/addon-cli.ts';
import { parsePort } from '../../../kube/component-base/cli/usage-error.ts';
import { booleanOption, listOption, logLevelOption } from '../../../kube/component-base/cli/values.ts';
import { printWarning } from '../../../lib/progress.ts';
import { clusterConfig } from './admin-kubeconfig.ts';

/** Flag names match kube-scheduler's. */
export function schedulerCommand(): Command {
  return new Command('scheduler')
    .description('Run a standalone scheduler in the foreground')
    .option('--config <file>', 'KubeSchedulerConfiguration: profiles, plugins, extenders, leader election')
    .addOption(
      booleanOption(
        'leader-elect',
        'Schedule only while holding the leader lease (default: from --config, otherwise true)',
      ),
    )
    .option(
      '--secure-port <port>',
      'HTTPS port for health checks, /metrics, /statusz and /flagz, usually 10259 (default: disabled)',
      parsePort,
    )
    .option('--bind-address <address>', 'IP address to listen on for --secure-port', '0.0.0.0')
    .addOption(listOption('--feature-gates <list>', 'Feature gates to set, such as GenericWorkload=true'))
    .addOption(logLevelOption())
    .action(
      async (options: StandaloneSchedulerOptions & ClusterFlags & { readonly logLevel: string }, command: Command) => {
        if (options.securePort === undefined && command.getOptionValueSource('bindAddress') === 'cli')
          printWarning('--bind-address has no effect without --secure-port.');
        const { runScheduler } = await loadScheduler();
        await runScheduler(options.context ? { ...options, kubeconfig: await clusterConfig(options) } : options);
      },
    );
}
