import * as v from 'valibot';
import { parseAllDocuments } from 'yaml';
import { isJsonObject } from '../../../kube/schema/json/json.ts';
import { hasSeveralDocuments, parseYamlText } from '../../../kube/schema/yaml/file.ts';
import { ConfigurationError } from '../../../lib/errors/configuration-error.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { converted, listOf, recordOf, type Schema, section, unlessEmpty, validate } from '../../../lib/validate.ts';
import type { JsonPatch, KindConfig, Mount, Networking, NodeConfig, PortMapping } from './config.ts';

const API_VERSION = 'kind.x-k8s.io/v1alpha4';

// Scalars are still text, so that the label 1.10 does not become 1.1.
const text = v.nullish(v.string('must be text'), '');

const matching = (pattern: RegExp, message: string) => v.pipe(v.string(message), v.regex(pattern, message));

/** go-yaml also takes YAML 1.1's words where it expects a boolean. */
const boolean = v.nullish(
  converted(matching(/^(true|y|yes|on|false|no?|off)$/i, 'must be true or false'), (word) => /^(t|y|on)/i.test(word)),
  'false',
);

const PORT = 'must be a port from 1 to 65535, or 0 for a free one';
const port = v.nullish(v.pipe(converted(matching(/^(-1|0|[1-9]\d*)$/, PORT), Number), v.maxValue(65_535, PORT)), '0');

/** The first choice is the default. */
const choice = <const T extends string>(...choices: readonly T[]): Schema<T> =>
  v.pipe(
    converted(text, (given): unknown => given || choices[0]),
    v.picklist(choices, ({ received }) => `must be one of ${choices.filter(Boolean).join(', ')}, not ${received}`),
  );

const mount: Schema<Mount> = section({
  hostPath: text,
  containerPath: text,
  readOnly: boolean,
  selinuxRelabel: boolean,
  propagation: choice('None', 'HostToContainer', 'Bidirectional'),
});

const portMapping: Schema<PortMapping> = section({
  containerPort: port,
  hostPort: port,
  listenAddress: text,
  protocol: v.pipe(
    converted(text, (name): unknown => name.toUpperCase()),
    choice('TCP', 'UDP', 'SCTP'),
  ),
});

const patches = {
  kubeadmConfigPatches: listOf(text),
  kubeadmConfigPatchesJSON6902: listOf<JsonPatch>(section({ group: text, version: text, kind: text, patch: text })),
};

const node: Schema<NodeConfig> = section({
  role: choice('control-plane', 'worker'),
  image: text,
  labels: recordOf(text),
  extraMounts: listOf(mount),
  extraPortMappings: listOf(portMapping),
  ...patches,
});

const networking: Schema<Networking> = section({
  ipFamily: choice('ipv4', 'ipv6', 'dual'),
  apiServerPort: port,
  apiServerAddress: text,
  podSubnet: text,
  serviceSubnet: text,
  disableDefaultCNI: boolean,
  kubeProxyMode: choice('', 'iptables', 'ipvs', 'nftables', 'none'),
  dnsSearch: unlessEmpty(v.array(text)),
});

const cluster = section({
  kind: text,
  apiVersion: text,
  name: text,
  nodes: listOf(node),
  networking,
  featureGates: recordOf(boolean),
  runtimeConfig: recordOf(text),
  containerdConfigPatches: listOf(text),
  containerdConfigPatchesJSON6902: listOf(text),
  ...patches,
});

function readCluster(document: unknown, hasFurtherDocuments: boolean): KindConfig {
  const { kind: _kind, apiVersion: _version, ...config } = validate(cluster, document);
  const nodes = config.nodes.length > 0 ? config.nodes : [validate(node, {})];
  if (!nodes.some(({ role }) => role === 'control-plane')) throw new Error('must have at least one control-plane node');
  return { ...config, nodes, hasFurtherDocuments };
}

export const defaultConfig: KindConfig = readCluster({}, false);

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
    return readCluster(document, hasSeveralDocuments(content));
  } catch (error) {
    throw new ConfigurationError(`${source}: ${messageOf(error)}`);
  }
}
