import { parse } from 'yaml';
import { applyMergePatch } from '../../../kube/schema/patch/merge-patch.ts';
import type { ApiObject } from './objects.ts';
import { asApiObject } from './objects.ts';
/** `title` is like "Deployment.apps shop/web". `fields` is YAML without its outer braces. */
export function objectOf(title: string, fields = ''): ApiObject {
  const [, kind, group, namespace, name = 'x'] = /^(\w+)(?:\.(\S+))?(?: (?:(\S+)\/)?(\S+))?$/.exec(title) ?? [];
  const bare = { apiVersion: group ? `${group}/v1` : 'v1', kind, metadata: { name, ...(namespace && { namespace }) } };
  return asApiObject(applyMergePatch(bare, parse(`{ ${fields} }`)));
}

export const ownedBy = (kind: string, name = 'x'): string =>
  `metadata: { ownerReferences: [{ apiVersion: v1, uid: u, kind: ${kind}, name: ${name}, controller: true }] }`;
