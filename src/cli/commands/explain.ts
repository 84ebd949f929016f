import { Argument, Command } from 'commander';
import { defaultDataDir } from '../../cluster/data-dir/paths.ts';
import { parseCount } from '../usage-error.ts';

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
    .addArgument(new Argument('[audit-id]', 'one request: the Audit-ID header of its answer'))
    .option('--data-dir <dir>', 'where the cluster keeps everything', defaultDataDir)
    .option('--last <number>', 'how many requests', parseCount, 1)
    .option('--user <name>', 'only of this user')
    .option('--audit-log <file>', "another log of audit events in JSON, kube-apiserver's for one")
    .action(async (auditID: string | undefined, { auditLog, ...options }: DeniedFlags) => {
      const { explainDenied } = await import('../../cluster/explain/explain.ts');
      for (const line of await explainDenied({ ...options, auditID, file: auditLog })) console.log(line);
    });
  const pod = new Command('pod')
    .description('Show why a pod was scheduled on its node, or is Pending')
    .argument('<name>', 'the pod')
    .option('-n, --namespace <name>', 'its namespace', 'default')
    .option('--config <file>', 'the KubeSchedulerConfiguration of its scheduler; default: the one "skiff up" was given')
    .option('--no-extenders', 'do not call extenders: some reserve what they are asked about')
    .option('--all', 'list every node, not only twenty')
    .option('--kubeconfig <file>', "server and credentials; default: the administrator's in the data directory")
    .option('--data-dir <dir>', 'where the cluster keeps everything', defaultDataDir)
    .action(async (name: string, flags: PodFlags) => {
      const { namespace, kubeconfig, dataDir } = flags;
      const [{ explainPod, schedulerConfigurationOf }, { connect }, { clusterPaths }, { realClock }] =
        await Promise.all([
          import('../../cluster/explain/pod.ts'),
          import('../../cluster/pki/connect.ts'),
          import('../../cluster/data-dir/paths.ts'),
          import('../../utils/clock.ts'),
        ]);
      const options = { ...flags, configuration: schedulerConfigurationOf(flags) };
      const client = connect(kubeconfig ?? clusterPaths(dataDir).adminKubeconfig, 'skiff');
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
