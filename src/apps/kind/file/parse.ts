import { parseAllDocuments } from 'yaml';
import { isJsonObject } from '../../../kube/schema/json/json.ts';
import { hasSeveralDocuments, parseYamlText } from '../../../kube/schema/yaml/file.ts';
import { ConfigurationError } from '../../../lib/errors/configuration-error.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import type { JsonPatch, KindConfig, Mount, Networking, NodeConfig, Patches, PortMapping } from './config.ts';
import { boolean, type Field, listOf, mapOf, oneOf, port, struct, text } from './mapping.ts';

const API_VERSION = 'kind.x-k8s.io/v1alpha4';

const mount = struct<Mount>((field) => ({
  hostPath: field('hostPath', text),
  containerPath: field('containerPath', text),
  readOnly: field('readOnly', boolean),
  selinuxRelabel: field('selinuxRelabel', boolean),
  propagation: field('propagation', oneOf('None', 'HostToContainer', 'Bidirectional')),
}));

const portMapping = struct<PortMapping>((field) => ({
  containerPort: field('containerPort', port),
  hostPort: field('hostPort', port),
  listenAddress: field('listenAddress', text),
  protocol: field('protocol', (value, path) => oneOf('TCP', 'UDP', 'SCTP')(text(value, path).toUpperCase(), path)),
}));

const jsonPatch = struct<JsonPatch>((field) => ({
  group: field('group', text),
  version: field('version', text),
  kind: field('kind', text),
  patch: field('patch', text),
}));

const patches = (field: Field): Patches => ({
  kubeadmConfigPatches: field('kubeadmConfigPatches', listOf(text)),
  kubeadmConfigPatchesJSON6902: field('kubeadmConfigPatchesJSON6902', listOf(jsonPatch)),
});

const node = struct<NodeConfig>((field) => ({
  role: field('role', oneOf('control-plane', 'worker')),
  image: field('image', text),
  labels: field('labels', mapOf(text)),
  extraMounts: field('extraMounts', listOf(mount)),
  extraPortMappings: field('extraPortMappings', listOf(portMapping)),
  ...patches(field),
}));

const networking = struct<Networking>((field) => ({
  ipFamily: field('ipFamily', oneOf('ipv4', 'ipv6', 'dual')),
  apiServerPort: field('apiServerPort', port),
  apiServerAddress: field('apiServerAddress', text),
  podSubnet: field('podSubnet', text),
  serviceSubnet: field('serviceSubnet', text),
  disableDefaultCNI: field('disableDefaultCNI', boolean),
  kubeProxyMode: field('kubeProxyMode', oneOf('', 'iptables', 'ipvs', 'nftables', 'none')),
  dnsSearch: field('dnsSearch', (value, path) => (value ? listOf(text)(value, path) : undefined)),
}));

const cluster = struct<Omit<KindConfig, 'hasFurtherDocuments'>>((field) => {
  field('kind', text);
  field('apiVersion', text);
  const given = field('nodes', listOf(node));
  const nodes = given.length > 0 ? given : [node(undefined, '')];
  if (!nodes.some(({ role }) => role === 'control-plane')) throw new Error('must have at least one control-plane node');
  return {
    name: field('name', text),
    nodes,
    networking: field('networking', networking),
    featureGates: field('featureGates', mapOf(boolean)),
    runtimeConfig: field('runtimeConfig', mapOf(text)),
    containerdConfigPatches: field('containerdConfigPatches', listOf(text)),
    containerdConfigPatchesJSON6902: field('containerdConfigPatchesJSON6902', listOf(text)),
    ...patches(field),
  };
});

export const defaultConfig: KindConfig = { ...cluster(undefined, ''), hasFurtherDocuments: false };

/** Throws a one-line ConfigurationError that begins with `source`. */
export function parseConfig(content: string, source: string): KindConfig {
  // For its limits, and its messages about pasted text.
  parseYamlText(content, source);
  try {
    const [first] = parseAllDocuments(content, {
      schema: 'failsafe',
      customTags: ['null'],
      merge: true,
      logLevel: 'error',
    });
    const document: unknown = first?.toJS();
    if (!isJsonObject(document) || document.apiVersion !== API_VERSION || document.kind !== 'Cluster')
      throw new Error(`it must have "kind: Cluster" and "apiVersion: ${API_VERSION}"`);
    return { ...cluster(document, ''), hasFurtherDocuments: hasSeveralDocuments(content) };
  } catch (error) {
    throw new ConfigurationError(`${source}: ${messageOf(error)}`);
  }
}
