import type { Client } from '../client/client.ts';
import { createHttpClient } from '../client/http/http-client.ts';
import { loadKubeconfig } from '../client/http/kubeconfig.ts';
import { realClock } from '../utils/async/clock.ts';
import { untilAborted } from '../utils/async/until-aborted.ts';
import { ConfigurationError } from '../utils/errors/configuration-error.ts';
import { fileProblem } from '../utils/fs/text-file.ts';

/** A client with the server and the credentials of a kubeconfig file. */
export function connect(kubeconfigFile: string, userAgent: string, fallbackServers?: () => readonly string[]): Client {
  return createHttpClient({ config: loadKubeconfig(kubeconfigFile), userAgent, clock: realClock, fallbackServers });
}

/** Like `connect`, for commands with --kubeconfig. Throws a ConfigurationError with a remedy. */
export function connectFromFlag(kubeconfigFile: string, userAgent: string): Client {
  try {
    return connect(kubeconfigFile, userAgent);
  } catch (error) {
    throw new ConfigurationError(`--kubeconfig: ${fileProblem(kubeconfigFile, error)}`);
  }
}

/** Runs `work` with a short-lived client. The timeout keeps a frozen server from hanging the command. */
export async function withClient<T>(
  kubeconfigFile: string,
  work: (client: Client) => Promise<T>,
  timeoutMs = 5000,
): Promise<T> {
  const client = connect(kubeconfigFile, 'skiff');
  try {
    return await untilAborted(work(client), AbortSignal.timeout(timeoutMs));
  } finally {
    await client.close();
  }
}
