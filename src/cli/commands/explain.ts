import { Argument, Command } from 'commander';
import { defaultDataDir } from '../../cluster/data-dir/paths.ts';
import { parseCount } from '../flags/usage-error.ts';
import { requireAdminKubeconfig } from './admin-kubeconfig.ts';

interface DeniedFlags {
  readonly dataDir: string;
  readonly last: number;
  readonly user?: string;
  readonly auditLog?: string;
}

interface PodFlags {
  readonly namespace: string;
  readonly config?: string;
  readonly extenders: boolean;
  readonly all?: boolean;
  readonly kubeconfig?: string;
  readonly dataDir: string;
}

export function explainCommand(): Command {
  const denied = new Command('denied')
    .description('Show why requests were denied, and what would allow them')
    .addArgument(new Argument('[audit-id]', 'Audit-ID response header of one request'))
    .option('--data-dir <dir>', 'Data directory', defaultDataDir)
    .option('--last <number>', 'Number of requests to show', parseCount, 1)
    .option('--user <name>', 'Show only requests of this user')
    .option('--audit-log <file>', 'Read this JSON audit log instead, such as one from kube-apiserver')
    .action(async (auditID: string | undefined, { auditLog, ...options }: DeniedFlags) => {
      const { explainDenied } = await import('../../cluster/explain/explain.ts');
      for (const line of await explainDenied({ ...options, auditID, file: auditLog })) console.log(line);
    });
  const pod = new Command('pod')
    .description('Show why a pod was scheduled on its node, or is Pending')
    .argument('<name>', 'Name of the pod')
    .option('-n, --namespace <name>', 'Namespace of the pod', 'default')
    .option('--config <file>', 'KubeSchedulerConfiguration of its scheduler (default: the one given to "skiff up")')
    .option('--no-extenders', 'Do not call extenders, which may reserve resources')
    .option('--all', 'List all nodes instead of the first 20')
    .option('--kubeconfig <file>', 'Kubeconfig to use (default: DATA_DIR/admin.kubeconfig)')
    .option('--data-dir <dir>', 'Data directory', defaultDataDir)
    .action(async (name: string, flags: PodFlags) => {
      const { namespace, kubeconfig, dataDir } = flags;
      const [{ explainPod, schedulerConfigurationOf }, { connect }, { realClock }] = await Promise.all([
        import('../../cluster/explain/pod.ts'),
        import('../../cluster/pki/connect.ts'),
        import('../../utils/clock.ts'),
      ]);
      const options = { ...flags, configuration: schedulerConfigurationOf(flags) };
      const client = connect(kubeconfig ?? (await requireAdminKubeconfig(dataDir)), 'skiff');
      try {
        for (const line of await explainPod(client, realClock, namespace, name, options)) console.log(line);
      } finally {
        await client.close();
      }
    });
  return new Command('explain')
    .description('Explain scheduling decisions and denied requests')
    .addCommand(denied.exitOverride())
    .addCommand(pod.exitOverride(), { isDefault: true });
}
