import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { Command } from 'commander';
import { parsePort } from '../../component-base/cli/usage-error.ts';

interface DashboardFlags {
  readonly port?: number;
  readonly open: boolean;
  readonly kubeconfig?: string;
  readonly context?: string;
}

async function runDashboard({ open, ...flags }: DashboardFlags): Promise<void> {
  const [{ startDashboard }, { openBrowser }, { realClock }] = await Promise.all([
    import('../../dashboard/server/server.ts'),
    import('../../dashboard/server/open-browser.ts'),
    import('../../utils/async/clock.ts'),
  ]);
  const stopped = Promise.race(['SIGINT', 'SIGTERM', 'SIGHUP'].map((signal) => once(process, signal)));
  let removeLoginFile = () => {};
  const dashboard = await startDashboard({
    ...flags,
    // In the bundle, this URL is that of dist/skiff.mjs.
    assets: fileURLToPath(new URL('dashboard', import.meta.url)),
    clock: realClock,
    onLogin() {
      removeLoginFile();
      console.log(`\nA browser signed in. To sign in another:\n\n  ${dashboard.loginUrl()}\n`);
    },
  });
  try {
    console.log(
      `Dashboard for context "${dashboard.context}". This login URL works once:\n\n  ${dashboard.loginUrl()}\n`,
    );
    console.log('Press Ctrl+C to stop.');
    if (open) {
      const report = (reason: string) => console.error(`Cannot open a browser (${reason}). Open the URL yourself.`);
      removeLoginFile = openBrowser(dashboard.loginUrl(), report);
    }
    await stopped;
  } finally {
    removeLoginFile();
    await dashboard.close();
  }
}

export function dashboardCommand(): Command {
  return new Command('dashboard')
    .description('Open a web dashboard for a cluster, with your kubeconfig credentials')
    .option('--port <number>', 'Port on 127.0.0.1 (default: a free one)', parsePort)
    .option('--no-open', 'Only print the login URL')
    .option('--kubeconfig <file>', 'Kubeconfig to use (default: $KUBECONFIG, or ~/.kube/config)')
    .option('--context <name>', 'Context to show first (default: the current one)')
    .action(runDashboard);
}
