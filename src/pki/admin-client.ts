import { existsSync } from 'node:fs';
import type { Client } from '../client/client.ts';
import { NoResponseError } from '../client/no-response-error.ts';
import { withClient } from './connect.ts';

/** `withClient` for commands that manage a running cluster: its errors say what to do. */
export async function withAdminClient<T>(
  kubeconfigFile: string,
  work: (client: Client) => Promise<T>,
  timeoutMs?: number,
): Promise<T> {
  if (!existsSync(kubeconfigFile)) {
    throw new Error(`cannot read ${kubeconfigFile}: start a cluster with "skiff up", or run this as its owner`);
  }
  try {
    return await withClient(kubeconfigFile, work, timeoutMs);
  } catch (cause) {
    if (!(cause instanceof NoResponseError)) throw cause;
    throw new Error(`the API server is not reachable (${cause.message}); see "skiff status"`, { cause });
  }
}
