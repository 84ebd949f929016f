import { Command } from 'commander';
import type { Subject } from '../../addons/queues/commands/explain.ts';
import type { Client } from '../../client/client.ts';
import { table } from '../../component-base/cli/table.ts';
import { UsageError } from '../../component-base/cli/usage-error.ts';
import { defaultDataDir } from '../../data-dir/paths.ts';
import { requireAdminKubeconfig } from './admin-kubeconfig.ts';

interface Flags {
  readonly namespace: string;
  readonly kubeconfig?: string;
  readonly dataDir: string;
}

const TIMEOUT_MS = 60_000;

/** Returns false, having printed nothing, for a pod that does not wait in a queue. */
export async function printQueued(client: Client, subject: Subject): Promise<boolean> {
  const { explainQueued } = await import('../../addons/queues/commands/explain.ts');
  const explanation = await explainQueued(client, Date.now(), subject);
  if (!explanation) return false;
  const tables = explanation.tables.map(({ title, rows }) => `${title}\n${table(rows)}`);
  console.log([explanation.lines.join('\n'), ...tables].join('\n\n'));
  return true;
}

/** `explainPod` keeps "skiff explain POD" working for a pod named like the command. */
export function queuedCommand(
  kind: 'job' | 'workload',
  explainPod: (name: string, flags: Flags) => Promise<void>,
): Command {
  const title = kind === 'job' ? 'Job' : 'Workload';
  return new Command(kind)
    .description(`Show why a queued ${title} waits, and what is ahead of it`)
    .usage('[options] <name>')
    .argument('[name]', `Name of the ${title}`)
    .option('-n, --namespace <name>', `Namespace of the ${title}`, 'default')
    .option('--kubeconfig <file>', 'Kubeconfig to use (default: DATA_DIR/admin.kubeconfig)')
    .option('--data-dir <dir>', 'Data directory', defaultDataDir)
    .action(async (name: string | undefined, flags: Flags) => {
      if (name === undefined)
        return explainPod(kind, flags).catch(() =>
          Promise.reject(new UsageError(`"skiff explain ${kind}" needs a name.`)),
        );
      const { withClient } = await import('../../pki/connect.ts');
      const kubeconfig = flags.kubeconfig ?? (await requireAdminKubeconfig(flags.dataDir));
      await withClient(
        kubeconfig,
        (client) => printQueued(client, { kind, name, namespace: flags.namespace }),
        TIMEOUT_MS,
      );
    });
}
