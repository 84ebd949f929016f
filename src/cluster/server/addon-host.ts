import { isAlreadyExists } from '../../api/errors.ts';
import { nodes as nodeMetrics } from '../../api/metrics/v1beta1.gen.ts';
import { clusterroles } from '../../api/rbac/v1.gen.ts';
import { meteredResources } from '../../apiserver/resource-metrics.ts';
import type { Client } from '../../client/client.ts';
import type { ServerServices } from '../../component-base/addon.ts';
import type { NodeConnector } from '../../component-base/node-connector.ts';
import type { Registry } from '../../utils/metrics.ts';
import type { AddonHost } from '../addons/runner.ts';
import { isNetworkComponent } from '../addressing/network-settings.ts';
import type { ControlPlane } from './control-plane.ts';
import { scrapeKubelet } from './scrape-kubelet.ts';

export interface AddonHostConfig extends Pick<ServerServices, 'serviceClusterIpRange' | 'clusterDomain'> {
  /** The names in --disable. */
  readonly disabled: readonly string[];
  readonly kubelets?: NodeConnector;
}

/** A server as the host of add-ons. The kubelet client certificate and the resource table stay on this side. */
export function addonHost(
  server: Omit<AddonHost, 'clientFor'> & { readonly plane: ControlPlane; readonly registry?: Registry },
  { serviceClusterIpRange, clusterDomain, disabled, kubelets }: AddonHostConfig,
): AddonHost & { readonly client: Client; readonly services: ServerServices } {
  const { plane, informers, clock, log } = server;
  const client = plane.client('skiff-addon-controller');
  const { resources } = plane.core;
  const services: ServerServices = {
    serviceClusterIpRange,
    clusterDomain,
    disabledNetworkComponents: disabled.filter(isNetworkComponent),
    metrics: server.registry,
    scrapeKubelet: kubelets && (async (node, endpoint) => scrapeKubelet(await kubelets.kubeletFor(node), endpoint)),
    serveResourceMetrics(source) {
      const served = meteredResources(source);
      for (const resource of served) resources.add(resource);
      ensureReaderRole(client).catch((error: unknown) =>
        log.warn({ err: error }, 'failed to create the metrics reader role'),
      );
      return () => {
        for (const { group, version, data } of served) resources.remove(group, version, data.resource);
      };
    },
  };
  return { client, clientFor: plane.clientAs, informers, clock, log, services };
}

/** Whoever can view a namespace's pods can view their usage. */
async function ensureReaderRole(client: Client): Promise<void> {
  const to = (role: string) => [`rbac.authorization.k8s.io/aggregate-to-${role}`, 'true'];
  try {
    await client.resource(clusterroles).create('', {
      metadata: { name: 'skiff:metrics-reader', labels: Object.fromEntries(['view', 'edit', 'admin'].map(to)) },
      rules: [{ apiGroups: [nodeMetrics.group], resources: ['pods', 'nodes'], verbs: ['get', 'list'] }],
    });
  } catch (error) {
    if (!isAlreadyExists(error)) throw error;
  }
}
