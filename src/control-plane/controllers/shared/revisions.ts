import { type ControllerRevision, controllerrevisions } from '../../../kube/api/apps/v1.gen.ts';
import type { PodTemplate, PodTemplateSpec } from '../../../kube/api/core/v1.gen.ts';
import { setPodTemplateDefaults } from '../../../kube/api/defaults/pod-spec-defaults.ts';
import { templateHash } from '../../../kube/api/helpers/template-hash.ts';
import { isAlreadyExists, unlessNotFound } from '../../../kube/api/machinery/errors.ts';
import { controllerOf, newControllerRef } from '../../../kube/api/machinery/owner-references.ts';
import type { KubeObject, Mutable, ResourceType } from '../../../kube/api/machinery/resource.ts';
import type { LabelSelector } from '../../../kube/api/meta/v1.gen.ts';
import { modelOf } from '../../../kube/api/model.ts';
import type { Client } from '../../../kube/client/client.ts';
import type { Informer } from '../../../kube/client/informer.ts';
import { DecodeError, decodeKind } from '../../../kube/schema/decode/decode.ts';
import { deepEqual } from '../../../kube/schema/json/equal.ts';
import { compareInt64, int64, maxInt64, toBigInt } from '../../../kube/schema/json/int64.ts';
import { isJsonObject } from '../../../kube/schema/json/json.ts';
import { sorted } from '../../../kube/schema/json/sorted-keys.ts';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import type { Minor } from '../../../lib/kubernetes-version.ts';
import { requireSelected } from './own-selector.ts';

/** On pods: the revision of their owner's template. */
export const REVISION_LABEL = 'controller-revision-hash';

/** A DaemonSet or a StatefulSet. */
interface Versioned extends KubeObject {
  readonly spec: { readonly selector: LabelSelector; readonly template: PodTemplateSpec };
  readonly status: { readonly collisionCount?: number };
}

/** A revision's data: the patch that restores this template, as `kubectl rollout undo` applies it. */
const templatePatch = ({ spec }: Versioned): object => ({
  spec: { template: { ...spec.template, $patch: 'replace' } },
});

export const matchesTemplate = (revision: ControllerRevision, owner: Versioned, minor: Minor): boolean =>
  deepEqual(revision.data, templatePatch(owner)) || deepEqual(templateOf(revision, minor), owner.spec.template);

export const byRevision = (a: ControllerRevision, b: ControllerRevision): number =>
  compareInt64(a.revision, b.revision);

export const nextRevision = (revisions: readonly ControllerRevision[]): number =>
  int64(toBigInt(revisions.map(({ revision }) => revision).reduce(maxInt64, 0)) + 1n);

const templates = new WeakMap<ControllerRevision, PodTemplateSpec | undefined>();

/**
 * The revision's template as this version would store it; undefined if it holds none. Revision data is immutable, so
 * it keeps the form of the version that wrote it, such as `creationTimestamp: null` before 1.34 and fewer defaults.
 */
export function templateOf(revision: ControllerRevision, minor: Minor): PodTemplateSpec | undefined {
  return getOrCreate(templates, revision, ({ data }) => {
    const template = isJsonObject(data) && isJsonObject(data.spec) ? data.spec.template : undefined;
    if (!isJsonObject(template)) return undefined;
    const schema = modelOf(minor).type('core/v1.PodTemplate');
    try {
      const type = { apiVersion: 'v1', kind: 'PodTemplate' };
      const { object } = decodeKind<Mutable<PodTemplate>>(schema, type, { template }, { defaults: true });
      setPodTemplateDefaults(object.template);
      return object.template;
    } catch (error) {
      if (error instanceof DecodeError) return undefined;
      throw error;
    }
  });
}

/**
 * The hash that the current template has had, if it can name a revision again. Kubernetes computes other hashes, so
 * its pods would look outdated beside a replacement for a deleted revision.
 */
export function reusableHash(
  revisions: Informer<ControllerRevision>,
  { metadata }: Versioned,
  hash = '',
): string | undefined {
  const isFree = !revisions.store.get(metadata.namespace ?? '', `${metadata.name}-${hash}`);
  return isFree && /^[a-z0-9]{1,10}$/.test(hash) ? hash : undefined;
}

/**
 * Creates the ControllerRevision of the owner's current template, with its hash under `hashLabel`. On a hash collision
 * it increments the owner's collisionCount, so that the next sync uses another name, and throws.
 */
export async function createRevision<T extends Versioned>(
  client: Client,
  type: ResourceType<T>,
  owner: T,
  revision: number,
  hashLabel: string,
  minor: Minor,
  hash = templateHash(owner.spec.template, owner.status.collisionCount),
): Promise<ControllerRevision> {
  const { namespace = '', name: ownerName, uid, annotations } = owner.metadata;
  const name = `${ownerName}-${hash}`;
  const labels = { ...owner.spec.template.metadata.labels, [hashLabel]: hash };
  requireSelected(owner, labels);
  const resource = client.resource(controllerrevisions);
  try {
    return await resource.create(namespace, {
      metadata: {
        name,
        namespace,
        labels,
        ...(annotations && { annotations }),
        ownerReferences: [newControllerRef(owner)],
      },
      // kubectl compares these bytes with a Go map's JSON, whose keys are sorted.
      data: sorted(templatePatch(owner)),
      revision,
    });
  } catch (error) {
    if (!isAlreadyExists(error)) throw error;
    const taken = await resource.get(namespace, name);
    if (controllerOf(taken)?.uid === uid && matchesTemplate(taken, owner, minor)) return taken;
    const owners = client.resource(type);
    const fresh = await owners.get(namespace, ownerName);
    if (fresh.metadata.uid === uid && fresh.status.collisionCount === owner.status.collisionCount) {
      const status = { ...fresh.status, collisionCount: (fresh.status.collisionCount ?? 0) + 1 };
      await owners.updateStatus({ ...fresh, status });
    }
    throw error;
  }
}

/** Ignores NotFound. The UID precondition protects a recreated revision. */
export async function deleteRevision(client: Client, { metadata }: ControllerRevision): Promise<void> {
  const { namespace = '', name, uid } = metadata;
  await client.resource(controllerrevisions).delete(namespace, name, { preconditions: { uid } }).catch(unlessNotFound);
}
