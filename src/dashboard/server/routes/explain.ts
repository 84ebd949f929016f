// The answers of "skiff explain", as lines of text.
import { explainRoute } from '../../../addons/ingress/explain/explain-route.ts';
import { formatExplanation } from '../../../addons/ingress/explain/format.ts';
import { loadRoutingState } from '../../../addons/ingress/explain/load-state.ts';
import { sources } from '../../../addons/ingress/sources.ts';
import { explainPod, schedulerConfigurationOf } from '../../../explain/pod.ts';
import { explainClusterTraffic } from '../../../explain/traffic.ts';
import { describeTraffic } from '../../../explain/traffic-text.ts';
import { listClusters } from '../../../host/list.ts';
import { parseQuery, type TrafficQuery } from '../../../network-policy/traffic/query.ts';
import { messageOf } from '../../../utils/errors/message-of.ts';
import { silent } from '../../../utils/log.ts';
import { HttpError, stringField } from '../http/messages.ts';
import type { RouteCall } from './route.ts';

export async function explainScheduling({ cluster, body, signal }: RouteCall): Promise<string[]> {
  const [namespace, name] = [stringField(body, 'namespace'), stringField(body, 'name')];
  const local = (await listClusters().catch(() => [])).find(({ server }) => server === cluster.config.server);
  // Viewing a page must not call extenders, which may reserve resources.
  const options = { extenders: false, configuration: local && schedulerConfigurationOf({ dataDir: local.dataDir }) };
  return cluster.withClient(signal, (client) => explainPod(client, cluster.clock, namespace, name, options));
}

export async function explainTraffic({ cluster, body, signal }: RouteCall): Promise<string[]> {
  const text = (key: string) => stringField(body, key).trim();
  let query: TrafficQuery;
  try {
    query = parseQuery(text('source'), text('destination'), text('port'), text('namespace'));
  } catch (error) {
    throw new HttpError(400, messageOf(error));
  }
  return describeTraffic(await cluster.withClient(signal, (client) => explainClusterTraffic(client, query)));
}

export async function explainHttpRoute({ cluster, body, signal }: RouteCall): Promise<string[]> {
  const text = stringField(body, 'url').trim();
  const url = URL.parse(text.includes('://') ? text : `http://${text}`);
  if (!url || !/^https?:$/.test(url.protocol)) throw new HttpError(400, `"${text}" is not an HTTP or HTTPS URL.`);
  const headers = stringField(body, 'headers', '')
    .split('\n')
    .filter((line) => line.trim())
    .map((line): [string, string] => {
      const [, name, value = ''] = /^([^:\s]+):(.*)$/.exec(line.trim()) ?? [];
      if (!name) throw new HttpError(400, `Header "${line}" is not of the form "NAME: VALUE".`);
      return [name, value.trim()];
    });
  const target = url.hostname;
  url.hostname = headers.find(([name]) => name.toLowerCase() === 'host')?.[1].replace(/:\d+$/, '') ?? target;
  const method = stringField(body, 'method', '').toUpperCase() || 'GET';
  const state = await cluster.withClient(signal, (client) =>
    loadRoutingState({ client, clock: cluster.clock, log: silent }, sources),
  );
  const explanations = explainRoute(state, { url, method, headers }, target);
  if (explanations.length === 0)
    return [`No Ingress or Gateway of Skiff's class listens on the scheme and port of ${url.origin}.`];
  return explanations.map(formatExplanation).join('\n\n').split('\n');
}
