import { isReason } from '../../../kube/api/machinery/errors.ts';
import { apiVersionOf, groupResourceName } from '../../../kube/api/machinery/resource.ts';
import type { Client } from '../../../kube/client/client.ts';
import { NoResponseError, ResponseTooLargeError } from '../../../kube/client/no-response-error.ts';
import { textAt } from '../../../kube/schema/json/fields.ts';
import type { JsonObject } from '../../../kube/schema/json/json.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { discover, type Served } from './discovery.ts';

const PAGE_OBJECTS = 250;
const MAX_PAGE_BYTES = 32 * 2 ** 20;

export interface ExportOptions {
  /** Default: all. Objects without a namespace are always included, because a restore picks those that it needs. */
  readonly namespaces?: readonly string[];
  readonly warn: (text: string) => void;
  readonly signal?: AbortSignal;
}

/** Every object that can be listed and created, except Events. One page is in memory at a time. */
export async function* exportObjects(client: Client, options: ExportOptions): AsyncIterable<JsonObject> {
  const { namespaces, warn, signal } = options;
  const seen = new Set(['events', 'events.events.k8s.io']);
  for (const type of await discover(client, warn, signal)) {
    const name = groupResourceName(type);
    if (seen.has(name) || !type.verbs.includes('list') || !type.verbs.includes('create')) continue;
    seen.add(name);
    for (const namespace of type.namespaced && namespaces ? new Set(namespaces) : ['']) {
      try {
        yield* listAll(client, type, namespace, signal);
      } catch (error) {
        // Without the server, every other kind would be missing too.
        if (signal?.aborted || error instanceof NoResponseError || isReason(error, 'Unauthorized')) throw error;
        warn(`${name}${namespace && ` in ${namespace}`} cannot be listed: ${messageOf(error)}`);
      }
    }
  }
}

async function* listAll(
  client: Client,
  type: Served,
  namespace: string,
  signal?: AbortSignal,
): AsyncIterable<JsonObject> {
  let limit = PAGE_OBJECTS;
  let token: string | undefined;
  for (;;) {
    signal?.throwIfAborted();
    try {
      const page = await client.resource(type).list(namespace, { limit, continue: token, maxBytes: MAX_PAGE_BYTES });
      for (const item of page.items) yield { ...item, apiVersion: apiVersionOf(type), kind: type.kind };
      token = page.metadata.continue;
      if (!token) return;
    } catch (error) {
      // After a compaction the server offers a token that goes on from the same key, at the newest revision.
      const next = isReason(error, 'Expired') ? textAt(error.status, 'metadata', 'continue') : undefined;
      if (next && next !== token) token = next;
      else if (limit > 1 && error instanceof NoResponseError && error.cause instanceof ResponseTooLargeError)
        limit = Math.ceil(limit / 8);
      else throw error;
    }
  }
}
