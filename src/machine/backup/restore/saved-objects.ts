// Keeps replaced objects in Secrets, which every server can read and the store encrypts.
import { createHash, randomUUID } from 'node:crypto';
import { gunzipSync, gzipSync } from 'node:zlib';
import * as v from 'valibot';
import { resourcequotas, secrets } from '../../../kube/api/core/v1.gen.ts';
import { unlessNotFound } from '../../../kube/api/machinery/errors.ts';
import type { Client } from '../../../kube/client/client.ts';
import { validateJson } from '../../../lib/validate.ts';
import { UNDO_SECRET_TYPE } from '../objects/leave-out.ts';
import { type ApiObject, asApiObject, groupKindOf } from '../objects/objects.ts';

export const SYSTEM = 'kube-system';
const PART_BYTES = 512 * 1024;

/** A gzipped List, split over Secrets. */
export interface Batch {
  readonly namespace: string;
  readonly names: readonly string[];
  /** Whoever may write Secrets in that namespace must not decide what an undo writes. */
  readonly digest: string;
}

const digestOf = (bytes: Buffer) => createHash('sha256').update(bytes).digest('hex');

/** A Secret stays in its namespace, so that it gets no new readers and is deleted with it. */
export async function saveObjects(client: Client, objects: readonly ApiObject[]): Promise<Batch[]> {
  const homeOf = (one: ApiObject) => (groupKindOf(one) === 'Secret' && one.metadata.namespace) || SYSTEM;
  const batches: Batch[] = [];
  for (const [namespace, items] of Map.groupBy(objects, homeOf)) {
    const bytes = gzipSync(JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
    // It must not take the last Secret that a quota allows, and a team's policy must not prevent its restore.
    const quotas = (await client.resource(resourcequotas).list(namespace)).items;
    const isLimited = quotas.some(({ spec }) => spec.hard?.secrets ?? spec.hard?.['count/secrets']);
    batches.push(
      await saveBatch(client, isLimited ? SYSTEM : namespace, bytes).catch((error: unknown) =>
        namespace === SYSTEM ? Promise.reject(error) : saveBatch(client, SYSTEM, bytes),
      ),
    );
  }
  return batches;
}

async function saveBatch(client: Client, namespace: string, bytes: Buffer): Promise<Batch> {
  const names: string[] = [];
  for (let at = 0; at < bytes.length; at += PART_BYTES) {
    const metadata = { name: `skiff-undo-${randomUUID()}` };
    const data = { part: bytes.toString('base64', at, at + PART_BYTES) };
    await client.resource(secrets).create(namespace, { metadata, type: UNDO_SECRET_TYPE, data });
    names.push(metadata.name);
  }
  return { namespace, names, digest: digestOf(bytes) };
}

/** Undefined if one of its Secrets was deleted or changed. */
export async function loadObjects(client: Client, batch: Batch): Promise<ApiObject[] | undefined> {
  const parts: Buffer[] = [];
  for (const name of batch.names) {
    const secret = await client.resource(secrets).get(batch.namespace, name).catch(unlessNotFound);
    parts.push(Buffer.from(secret?.data?.part ?? '', 'base64'));
  }
  const bytes = Buffer.concat(parts);
  if (digestOf(bytes) !== batch.digest) return undefined;
  return validateJson(v.object({ items: v.array(v.unknown()) }), gunzipSync(bytes).toString()).items.map(asApiObject);
}

export async function deleteOtherBatches(client: Client, kept: readonly Batch[]): Promise<void> {
  const { items } = await client.resource(secrets).list('', { fieldSelector: `type=${UNDO_SECRET_TYPE}` });
  for (const { namespace = '', name } of items.map(({ metadata }) => metadata))
    if (!kept.some(({ names }) => names.includes(name)))
      await client.resource(secrets).delete(namespace, name).catch(unlessNotFound);
}
