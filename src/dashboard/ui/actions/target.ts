import type { KubeObject } from '../../../api/machinery/resource.ts';
import type { Resource } from '../../model/protocol.ts';
import type { Access } from '../data/access.ts';
import { resourcePath } from '../data/cluster.ts';

/** An object, and the resource that serves it. */
export interface Target {
  readonly resource: Resource;
  readonly object: KubeObject;
}

export interface DialogProps extends Target {
  readonly onClose: () => void;
}

export const pathOf = ({ resource, object: { metadata } }: Target, subresource?: string): string =>
  resourcePath(resource, metadata.namespace ?? '', metadata.name, subresource);

export const accessTo = ({ resource, object: { metadata } }: Target, verb: string, subresource?: string): Access => ({
  ...resource,
  verb,
  subresource,
  // The authorizer treats a Namespace as being in itself.
  namespace: resource.resource === 'namespaces' ? metadata.name : metadata.namespace,
  name: metadata.name,
});

export const titleOf = ({ object }: Target): string => `${object.kind} ${object.metadata.name}`;
