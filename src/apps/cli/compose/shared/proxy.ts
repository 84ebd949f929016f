import {
  isOnLoopback,
  joinExceptions,
  PROXY_URL_VARIABLES,
  type Variables,
} from '../../../../lib/net/proxy/variables.ts';

interface Sources {
  /** From `proxies` in Docker's config.json, which is all that Docker Compose reads. */
  readonly docker: Readonly<Record<string, string>> | undefined;
  readonly cluster: Variables;
  /** The cluster's own names and ranges. */
  readonly exceptions: string;
}

function problemOf(proxy: string): string | undefined {
  if (isOnLoopback(proxy)) return "is on this machine's loopback";
  // It would be in the cluster's objects, and so in saved clusters.
  return proxy.includes('@') ? 'has a login' : undefined;
}

/** The proxy variables for a project's containers; undefined for none. */
export function containerProxy({ docker, cluster, exceptions }: Sources, warn: (message: string) => void) {
  const variables: Record<string, string> = { ...docker };
  for (const name of docker ? [] : PROXY_URL_VARIABLES) {
    const proxy = cluster[name];
    const problem = proxy && problemOf(proxy);
    if (problem)
      warn(
        `the containers do not get the cluster's proxy, which ${problem}. To give them one, set "proxies" in ~/.docker/config.json`,
      );
    else if (proxy) variables[name] = proxy;
  }
  // Not http_proxy: BusyBox's wget ignores no_proxy, so health checks and calls between services would go to the proxy.
  if (variables.HTTPS_PROXY) variables.https_proxy = variables.HTTPS_PROXY;
  if (Object.keys(variables).length === 0) return undefined;
  return { ...variables, NO_PROXY: joinExceptions((docker ?? cluster).NO_PROXY, exceptions) };
}
