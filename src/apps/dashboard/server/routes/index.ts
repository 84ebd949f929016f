import { addonClis } from '../../../../addons/cli-catalog.ts';
import { diagnoseRoute } from '../../../../troubleshoot/causes/exports.ts';
import { stringField } from '../http/messages.ts';
import { certificate } from './certificate.ts';
import { clusterInfo } from './cluster-info.ts';
import { diagnosis, diagnosisMarks } from './diagnosis.ts';
import { explainScheduling, explainTraffic } from './explain.ts';
import { explainDenial } from './explain-denied.ts';
import { forwardRoutes } from './forwards.ts';
import { applyManifests, editManifest, readManifest, readObject } from './manifests.ts';
import { packageRoutes } from './packages.ts';
import type { Route } from './route.ts';

const addonRoutes = addonClis
  .flatMap(({ cli }) => Object.entries(cli.dashboard?.routes ?? {}))
  .map(([name, route]): [string, Route] => [
    name,
    ({ cluster, body, signal }) =>
      route({
        field: (key, fallback) => stringField(body, key, fallback),
        withClient: (work) => cluster.withClient(signal, work),
        diagnoseRoute: (question) =>
          cluster.withClient(signal, (client) =>
            diagnoseRoute(client, question, cluster.kubectlFlags, cluster.clock.now()),
          ),
        clock: cluster.clock,
      }),
  ]);

export function routeTable(entries: readonly (readonly [string, Route])[]): ReadonlyMap<string, Route> {
  const table = new Map<string, Route>();
  for (const [name, route] of entries) {
    if (table.has(name)) throw new Error(`two dashboard routes are named "${name}": start an add-on's with its name`);
    table.set(name, route);
  }
  return table;
}

/** What the UI reaches with `call(NAME, body)`. */
export const routes = routeTable([
  ['info', clusterInfo],
  ['certificate', certificate],
  ['object', readObject],
  ['manifest/read', readManifest],
  ['manifest/edit', editManifest],
  ['manifest/apply', applyManifests],
  ['diagnosis', diagnosis],
  ['diagnosis/marks', diagnosisMarks],
  ['explain/pod', explainScheduling],
  ['explain/denied', explainDenial],
  ['explain/traffic', explainTraffic],
  ...forwardRoutes,
  ...packageRoutes,
  ...addonRoutes,
]);
