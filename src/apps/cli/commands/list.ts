import { Command } from 'commander';
import { table } from '../../../kube/component-base/cli/table.ts';
import { outputOption } from '../../../kube/component-base/cli/values.ts';
import { loadDriverLifecycle } from '../../../machine/container-driver/exports.ts';
import { loadHostList } from '../../../machine/host/exports.ts';

export function listCommand(): Command {
  return new Command('list')
    .alias('ls')
    .description('List the clusters on this machine')
    .addOption(outputOption())
    .addHelpText('after', '\nA cluster with only a --data-dir is listed while it runs natively.')
    .action(async ({ output }: { output: string }) => {
      const { listClusters } = await loadHostList();
      const { listDriverClusters } = await loadDriverLifecycle();
      const clusters = (await Promise.all([listClusters(), listDriverClusters()])).flat();
      if (output === 'json') return console.log(JSON.stringify(clusters, null, 2));
      if (clusters.length === 0) return console.error('No clusters. Create one: skiff up');
      const rows = clusters.map(({ name, state, nodes, server, context, dataDir, driver }) =>
        [name, state, driver === 'simulated' ? `${nodes}(simulated)` : nodes, server, context, dataDir].map((cell) =>
          String(cell ?? '-'),
        ),
      );
      console.log(table([['NAME', 'STATE', 'NODES', 'SERVER', 'CONTEXT', 'DATA-DIR'], ...rows]));
      for (const { problem } of clusters) if (problem) console.error(`Warning: ${problem}`);
    });
}
