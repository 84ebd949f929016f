// What a saved cluster has in place of a backup's settings and keys. No I/O.
import { ConfigurationError } from '../../../lib/errors/configuration-error.ts';
import { Fields } from '../../../lib/json-fields.ts';
import { jsonParse } from '../../../lib/json-parse.ts';
import { decodeSavedImage, type SavedImage } from '../../../node/container-runtime/images/saved-format.ts';
import { isNodeName } from '../../data-dir/worker-settings.ts';

export const SAVED_FORMAT = 1;

export interface SavedNode {
  readonly name: string;
  /** In the node network. The first node has 1. */
  readonly index: number;
  readonly images: readonly SavedImage[];
  /** The kubelet's record of which credentials pulled each image, as text; "" without one. */
  readonly pulls: string;
}

export interface Ranges {
  readonly clusterCidr: string;
  readonly serviceClusterIpRange: string;
}

export interface Description extends Ranges {
  readonly format: number;
  /** The first node first. */
  readonly nodes: readonly SavedNode[];
  readonly serverFlags: readonly string[];
  readonly agentFlags: readonly string[];
  /** The names of the flags that a copy does not get. */
  readonly omitted: readonly string[];
  /** The text of a --kubelet-config that is deleted with the original. */
  readonly kubeletConfig?: string;
}

export function decodeDescription(text: string): Description {
  const fields = new Fields(jsonParse(text));
  const format = fields.number('format');
  if (format !== SAVED_FORMAT)
    throw new ConfigurationError(`the saved cluster has format ${format}, which this Skiff cannot read: upgrade Skiff`);
  const nodes = fields.objects('nodes').map((node) => ({
    name: node.string('name'),
    index: node.number('index'),
    images: node.objects('images').map(decodeSavedImage),
    pulls: node.string('pulls'),
  }));
  if (nodes.length === 0 || !nodes.every(({ name }) => isNodeName(name))) throw new Error('its nodes are invalid');
  return {
    format,
    nodes,
    clusterCidr: fields.string('clusterCidr'),
    serviceClusterIpRange: fields.string('serviceClusterIpRange'),
    serverFlags: fields.strings('serverFlags'),
    agentFlags: fields.strings('agentFlags'),
    omitted: fields.strings('omitted'),
    ...(fields.has('kubeletConfig') && { kubeletConfig: fields.string('kubeletConfig') }),
  };
}
