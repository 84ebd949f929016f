import type { CheckResult } from '../../../lib/check-result.ts';
import { isListening } from '../../../lib/net/listening.ts';
import { addressOf, PROXY_URL_VARIABLES, parseProxyUrl } from '../../../lib/net/proxy/variables.ts';
import { commandFor } from '../../data-dir/invocation.ts';
import type { ClusterPaths } from '../../data-dir/paths.ts';
import { readProxySettings } from '../../data-dir/proxy.ts';
import { describeProxySettings } from '../../settings/proxy.ts';

/** A laptop keeps its proxy when it leaves the network that has it. */
export async function checkProxy(paths: ClusterPaths): Promise<CheckResult[]> {
  const settings = readProxySettings(paths.dataDir) ?? {};
  const message = describeProxySettings(settings)
    .map(([name, value]) => `${name}: ${value}`)
    .join('; ');
  if (!message) return [];
  const proxies = PROXY_URL_VARIABLES.flatMap((name) => (settings[name] ? parseProxyUrl(name, settings[name]) : []));
  const answers = await Promise.all(proxies.map(addressOf).map(({ host, port }) => isListening(host, port)));
  const silent = proxies[answers.indexOf(false)];
  // An empty variable gives way to the other spelling, which the shell may have.
  const removal = commandFor(paths, 'up').replace(/^(sudo )?/, '$1HTTP_PROXY= HTTPS_PROXY= http_proxy= https_proxy= ');
  const warning = silent && `The proxy ${silent.host} does not answer. To do without it: ${removal}`;
  return [{ name: 'http proxy', healthy: true, message, ...(warning && { warning }) }];
}
