import { Argument, Command, Option } from 'commander';
import { addons } from '../../addons/catalog.ts';
import { parseCount, UsageError } from '../../component-base/cli/usage-error.ts';
import { defaultDataDir } from '../../data-dir/paths.ts';
import { messageOf } from '../../utils/errors/message-of.ts';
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

type Operand = string | undefined;

interface TrafficFlags {
  readonly namespace: string;
  readonly output: string;
  readonly kubeconfig?: string;
  readonly dataDir: string;
}

export async function printPod(name: string, flags: PodFlags): Promise<void> {
  const { namespace, kubeconfig, dataDir } = flags;
  const [{ explainPod, schedulerConfigurationOf }, { connect }, { realClock }] = await Promise.all([
    import('../../explain/pod.ts'),
    import('../../pki/connect.ts'),
    import('../../utils/async/clock.ts'),
  ]);
  const options = { ...flags, configuration: schedulerConfigurationOf(flags) };
  const client = connect(kubeconfig ?? (await requireAdminKubeconfig(dataDir)), 'skiff');
  try {
    for (const { cli } of addons) {
      const text = await cli?.explainPod?.(client, namespace, name);
      if (text !== undefined) console.log(`${text}\n`);
    }
    for (const line of await explainPod(client, realClock, namespace, name, options)) console.log(line);
  } finally {
    await client.close();
  }
}

async function printTraffic(source: string, destination: string, port: string, flags: TrafficFlags): Promise<void> {
  const [{ explainClusterTraffic }, { describeTraffic }, { parseQuery }, { withClient }] = await Promise.all([
    import('../../explain/traffic.ts'),
    import('../../explain/traffic-text.ts'),
    import('../../network-policy/traffic/query.ts'),
    import('../../pki/connect.ts'),
  ]);
  let query: ReturnType<typeof parseQuery>;
  try {
    query = parseQuery(source, destination, port, flags.namespace);
  } catch (error) {
    throw new UsageError(messageOf(error));
  }
  const kubeconfig = flags.kubeconfig ?? (await requireAdminKubeconfig(flags.dataDir));
  const explanation = await withClient(kubeconfig, (client) => explainClusterTraffic(client, query), LIST_TIMEOUT_MS);
  console.log(flags.output === 'json' ? JSON.stringify(explanation, null, 2) : describeTraffic(explanation).join('\n'));
}

const LIST_TIMEOUT_MS = 60_000;

const TRAFFIC_HELP = `
SOURCE and DESTINATION are IP addresses or [pod/|svc/|node/][NAMESPACE/]NAME.

Examples:
  skiff explain traffic client svc/web 80
  skiff explain traffic shop/client svc/kube-system/kube-dns 53/udp
  skiff explain traffic 203.0.113.7 web http -o json`;

function trafficCommand(): Command {
  return new Command('traffic')
    .description('Show which NetworkPolicy allows or denies a connection')
    .usage('[options] <source> <destination> <port>')
    .argument('[source]', 'Pod, node or IP address')
    .argument('[destination]', 'Pod, Service, node or IP address')
    .argument('[port]', 'Number or name, optionally with /tcp, /udp or /sctp')
    .option('-n, --namespace <name>', 'Default namespace of source and destination', 'default')
    .addOption(new Option('-o, --output <format>', 'Output format').choices(['text', 'json']).default('text'))
    .option('--kubeconfig <file>', 'Kubeconfig to use (default: DATA_DIR/admin.kubeconfig)')
    .option('--data-dir <dir>', 'Data directory', defaultDataDir)
    .addHelpText('after', TRAFFIC_HELP)
    .action(async (source: Operand, destination: Operand, port: Operand, flags: TrafficFlags) => {
      if (source !== undefined && destination !== undefined && port !== undefined)
        return printTraffic(source, destination, port, flags);
      const usage = new UsageError('"skiff explain traffic" needs a source, a destination and a port.');
      if (source !== undefined) throw usage;
      // "skiff explain POD" must keep working for a pod with this name.
      await printPod('traffic', { ...flags, extenders: true }).catch(() => Promise.reject(usage));
    });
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
      const { explainDenied } = await import('../../explain/denied.ts');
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
    .action(printPod);
  return new Command('explain')
    .description('Explain scheduling decisions, queued Jobs, denied requests, NetworkPolicy verdicts and HTTP routing')
    .addCommand(denied.exitOverride())
    .addCommand(trafficCommand().exitOverride())
    .addCommand(pod.exitOverride(), { isDefault: true });
}
