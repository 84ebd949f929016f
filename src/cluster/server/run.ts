import { startInDataDir } from '../../host/setup/component-setup.ts';
import { runComponent, STOP_MS } from '../../supervisor/run-component.ts';
import type { ServerOptions } from './config.ts';
import { startServer } from './server.ts';

export async function runServer(options: ServerOptions & { readonly logLevel: string }): Promise<void> {
  // Accepted requests may finish, after the delay that load balancers need.
  const { shutdownDelayDuration = 0, shutdownWatchTerminationGracePeriod = 0, requestTimeout = 60_000 } = options;
  const stopMs = shutdownDelayDuration + Math.max(shutdownWatchTerminationGracePeriod, requestTimeout) + STOP_MS;
  await runComponent(
    'server',
    options.logLevel,
    (log) => startInDataDir('server', options.dataDir, log, () => startServer({ ...options, log, ownsProcess: true })),
    stopMs,
  );
}
