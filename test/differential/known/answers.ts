/** Skiff's whole response to requests that the peer refuses, where it is not the written object. */

import { isStoredWrite } from '../session.ts';
import { requested } from './requested.ts';
import { type Answer, type Context, SAME_VERSION } from './rule.ts';

export const success: Answer = {
  'object apiVersion': '"v1"',
  'object kind': '"Status"',
  'object metadata': '{}',
  'object status': '"Success"',
};

const metadataOf = ({ before }: Context, ...fields: string[]): Answer =>
  Object.fromEntries(fields.map((field) => [`object metadata.${field}`, before.get(`object metadata.${field}`)]));

export function scale(context: Context): Answer {
  const { request, before } = context;
  const stored = before.get('object spec.replicas');
  const replicas = requested(request).get('object spec.replicas') ?? stored ?? '0';
  const newVersion = replicas === stored ? /^"(new|9+)"$/ : '"new"';
  return {
    'object apiVersion': '"autoscaling/v1"',
    'object kind': '"Scale"',
    ...metadataOf(context, 'name', 'namespace', 'uid', 'creationTimestamp'),
    // The manager may be all that is new.
    'object metadata.resourceVersion': isStoredWrite(request) ? newVersion : SAME_VERSION,
    ...(replicas === '0' ? { 'object spec': '{}' } : { 'object spec.replicas': replicas }),
    'object status.replicas': before.get('object status.replicas') ?? '0',
    'object status.selector': before.get('object status.selector')?.replace(/^""$/, '') || undefined,
  };
}

const VERSION = 'object metadata.resourceVersion';

/** The Status that names the object of a DELETE. From 1.38 it has a resource version. */
export function deleted({ request, before, skiff }: Context): Answer {
  const [, group, resource] =
    /^\/api(?:s\/([^/]+))?\/\w+(?:\/namespaces\/[^/]+(?=\/))?\/(\w+)/.exec(request.path) ?? [];
  return {
    ...success,
    ...(skiff.has(VERSION) && { 'object metadata': undefined, [VERSION]: /^"(new|9+)"$/ }),
    'object details.name': before.get('object metadata.name'),
    'object details.uid': before.get('object metadata.uid'),
    'object details.group': JSON.stringify(group),
    'object details.kind': JSON.stringify(resource),
  };
}

/** Depending on its kind, a DELETE that drops the last finalizer answers with a Status or with the object as it was. */
export function deletedAtOnce(context: Context): Answer {
  const { before, skiff } = context;
  if (skiff.get('object kind') === '"Status"') return deleted(context);
  const kept = [...before].filter(([fact]) => fact.startsWith('object '));
  const generation = Number(before.get('object metadata.generation'));
  return {
    ...Object.fromEntries(kept),
    'object metadata.resourceVersion': /^"(new|9+)"$/,
    'object metadata.deletionTimestamp': /^("2025-.*)?$/,
    'object metadata.deletionGracePeriodSeconds': /^0?$/,
    ...(generation > 0 && { 'object metadata.generation': new RegExp(`^(${generation}|${generation + 1})$`) }),
  };
}
