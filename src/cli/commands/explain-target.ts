// The cluster that `skiff explain` asks, and the namespace that it assumes.
import { resolve } from 'node:path';
import type { Client } from '../../client/client.ts';
import type { ClientConfig } from '../../client/http/config.ts';
import { createHttpClient } from '../../client/http/http-client.ts';
import { loadConfig } from '../../client/http/load-config.ts';
import { NoResponseError } from '../../client/no-response-error.ts';
import type { ClusterFlags } from '../../component-base/addon-cli.ts';
import { realClock } from '../../utils/async/clock.ts';
import { untilAborted } from '../../utils/async/until-aborted.ts';
import { requireAdminKubeconfig } from './admin-kubeconfig.ts';

export interface TargetFlags extends ClusterFlags {
  readonly context?: string;
}

export interface Target {
  readonly config: ClientConfig;
  /** That of the context. */
  readonly namespace: string;
  /** What kubectl needs to reach the same cluster. */
  readonly kubectlFlags: readonly string[];
}

const TIMEOUT_MS = 180_000;

function currentContext(): ClientConfig | undefined {
  try {
    return loadConfig();
  } catch {
    // The data directory's cluster does not depend on kubectl's configuration.
    return undefined;
  }
}

export async function targetOf({ kubeconfig, context, dataDir }: TargetFlags): Promise<Target> {
  if (kubeconfig || context) {
    const config = loadConfig({ kubeconfig, context });
    const kubectlFlags = [kubeconfig && `--kubeconfig=${resolve(kubeconfig)}`, context && `--context=${context}`];
    return {
      config,
      namespace: config.namespace ?? 'default',
      kubectlFlags: kubectlFlags.flatMap((flag) => flag || []),
    };
  }
  const admin = await requireAdminKubeconfig(dataDir);
  const config = loadConfig({ kubeconfig: admin });
  const current = currentContext();
  return current?.ca && current.ca.trim() === config.ca?.trim()
    ? { config, namespace: current.namespace ?? 'default', kubectlFlags: [] }
    : { config, namespace: config.namespace ?? 'default', kubectlFlags: [`--kubeconfig=${resolve(admin)}`] };
}

export async function withTarget<T>({ config }: Target, work: (client: Client) => Promise<T>): Promise<T> {
  const client = createHttpClient({ config, userAgent: 'skiff', clock: realClock });
  try {
    return await untilAborted(work(client), AbortSignal.timeout(TIMEOUT_MS));
  } catch (cause) {
    if (!(cause instanceof NoResponseError)) throw cause;
    throw new Error(`the API server is not reachable (${cause.message}); see "skiff status"`, { cause });
  } finally {
    await client.close();
  }
}
