import { type Pod, type Service, services } from '../../kube/api/core/v1.gen.ts';
import { type EndpointSlice, endpointslices } from '../../kube/api/discovery/v1.gen.ts';
import { SERVICE_NAME_LABEL } from '../../kube/api/helpers/service-slices.ts';
import { isAlreadyExists, isNotFound, unlessNotFound } from '../../kube/api/machinery/errors.ts';
import type { Draft } from '../../kube/api/machinery/resource.ts';
import type { Client } from '../../kube/client/client.ts';
import { familyOf } from '../../lib/net/ip.ts';

export interface DnsServiceOptions {
  /** The cluster's DNS address, e.g. 10.96.0.10. */
  readonly clusterIP: string;
  readonly nodeName: string;
  /** This node's DNS server address. Other nodes must reach it, so it is neither loopback nor link-local. */
  readonly address: string;
  readonly port: number;
  /** The DNS pod that has the address. */
  readonly pod?: Pod;
  /** Default true. While false, the node's pods use other nodes' servers. */
  readonly ready?: boolean;
}

export const NAMESPACE = 'kube-system';
const SERVICE = 'kube-dns';
const MANAGED_BY_LABEL = 'endpointslice.kubernetes.io/managed-by';
export const MANAGER = 'skiff-dns';
export const DNS_PORTS = [
  { name: 'dns', protocol: 'UDP' },
  { name: 'dns-tcp', protocol: 'TCP' },
] as const;

/** The name of a node's EndpointSlice for kube-dns. */
export function dnsSliceName(nodeName: string): string {
  return `${SERVICE}-${nodeName}`;
}

export const isDnsService = ({ metadata }: Service): boolean =>
  metadata.namespace === NAMESPACE && metadata.name === SERVICE;

export const isManagedSlice = ({ metadata }: EndpointSlice): boolean => metadata.labels?.[MANAGED_BY_LABEL] === MANAGER;

/** The node that a slice is named after; undefined for other Services' slices. */
export function nodeOfDnsSlice({ metadata: { namespace, name } }: EndpointSlice): string | undefined {
  const prefix = dnsSliceName('');
  return namespace === NAMESPACE && name.startsWith(prefix) ? name.slice(prefix.length) : undefined;
}

/**
 * Creates the kube-system/kube-dns Service if it is missing, and this node's EndpointSlice. The Service has no
 * selector: each node runs a server and maintains its own slice. A node hint (KEP-3015) sends pods to the local server,
 * and they fall back to another node's. Idempotent; call it again when the address changes.
 */
export async function ensureDnsService(client: Client, options: DnsServiceOptions): Promise<void> {
  const { ready = true, pod } = options;
  const family = familyOf(options.address);
  if (!family) throw new Error(`${JSON.stringify(options.address)} is not an IP address`);
  await createDnsService(client, options.clusterIP);
  await putSlice(client, dnsSliceName(options.nodeName), {
    metadata: { labels: { [SERVICE_NAME_LABEL]: SERVICE, [MANAGED_BY_LABEL]: MANAGER } },
    addressType: family,
    endpoints: [
      {
        addresses: [options.address],
        conditions: { ready, serving: ready, terminating: false },
        nodeName: options.nodeName,
        targetRef: pod && { kind: 'Pod', namespace: NAMESPACE, name: pod.metadata.name, uid: pod.metadata.uid },
        hints: { forNodes: [{ name: options.nodeName }] },
      },
    ],
    ports: DNS_PORTS.map((port) => ({ ...port, port: options.port })),
  });
}

export async function putSlice(client: Client, name: string, slice: Draft<EndpointSlice>): Promise<void> {
  const slices = client.resource(endpointslices);
  try {
    await slices.create(NAMESPACE, { ...slice, metadata: { ...slice.metadata, name } });
  } catch (error) {
    if (!isAlreadyExists(error)) throw error;
    const { endpoints, ports, metadata } = slice;
    await slices.patch(NAMESPACE, name, {
      type: 'merge',
      body: { metadata: { labels: metadata?.labels }, endpoints, ports },
    });
  }
}

/** Does nothing if it exists. */
export async function createDnsService(client: Client, clusterIP: string): Promise<void> {
  const service: Draft<Service> = {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: {
      name: SERVICE,
      namespace: NAMESPACE,
      labels: { 'k8s-app': 'kube-dns', 'kubernetes.io/cluster-service': 'true', 'kubernetes.io/name': 'CoreDNS' },
    },
    spec: {
      clusterIP,
      ports: DNS_PORTS.map((port) => ({ ...port, port: 53 })),
    },
  };
  if (!(await serviceExists(client))) {
    try {
      await client.resource(services).create(NAMESPACE, service);
    } catch (error) {
      // Another node may have created it first. The error need not be AlreadyExists: the cluster IP is checked first.
      if (!(await serviceExists(client))) throw error;
    }
  }
}

async function serviceExists(client: Client): Promise<boolean> {
  try {
    await client.resource(services).get(NAMESPACE, SERVICE);
    return true;
  } catch (error) {
    if (isNotFound(error)) return false;
    throw error;
  }
}

/** Deletes this node's EndpointSlice. The Service stays for the other nodes. */
export async function removeDnsEndpoint(client: Client, nodeName: string): Promise<void> {
  await client.resource(endpointslices).delete(NAMESPACE, dnsSliceName(nodeName)).catch(unlessNotFound);
}

/** Frees the DNS cluster IP for another DNS server. Keeps a kube-dns Service that has a selector or other endpoints. */
export async function removeDnsService(client: Client): Promise<void> {
  const slices = client.resource(endpointslices);
  const { items } = await slices.list(NAMESPACE, { labelSelector: `${SERVICE_NAME_LABEL}=${SERVICE}` });
  for (const { metadata } of items.filter(isManagedSlice)) await slices.delete(NAMESPACE, metadata.name);
  if (!items.every(isManagedSlice)) return;
  try {
    const { spec, metadata } = await client.resource(services).get(NAMESPACE, SERVICE);
    const preconditions = { resourceVersion: metadata.resourceVersion };
    if (!spec.selector) await client.resource(services).delete(NAMESPACE, SERVICE, { preconditions });
  } catch (error) {
    if (!isNotFound(error)) throw error;
  }
}
