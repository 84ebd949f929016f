import { namespaces } from '../../../api/core/v1.gen.ts';
import { unlessNotFound } from '../../../api/errors.ts';
import type { ResourceType } from '../../../api/resource.ts';
import type { Client } from '../../../client/client.ts';
import { kindKey, parseTemplateKey } from '../api/names.ts';
import type { Placement } from '../api/placement.ts';
import type { Deletions } from './deletions.ts';
import type { Fleet } from './fleet.ts';
import type { Placements } from './placements.ts';
import { templateFate } from './template-fate.ts';
import type { Templates } from './templates.ts';

export interface FinalizerOptions {
  readonly client: Client;
  readonly fleet: Fleet;
  readonly templates: Templates;
  readonly placements: Placements;
  readonly deletions: Deletions;
}

export type Finalized =
  /** The Placement stays for now; a later event requeues its key. */
  | { readonly outcome: 'waiting' }
  | { readonly outcome: 'gone' }
  /** The user deleted only the Placement, or its template together with the dependents. */
  | { readonly outcome: 'reset' | 'cascaded'; readonly spec: Placement['spec'] };

/** The add-on may list every kind, but not get it. */
async function readUncached(client: Client, type: ResourceType, namespace: string, name: string) {
  const options = { fieldSelector: `metadata.name=${name.replace(/[\\,=]/g, '\\$&')}`, metadataOnly: true };
  return (await client.resource(type).list(namespace, options).catch(unlessNotFound))?.items[0];
}

/** Deletes a Placement that is being deleted or has lost its template, once a TemplateDeletion says what the user asked for. */
export async function finalizePlacement(
  { client, fleet, templates, placements, deletions }: FinalizerOptions,
  key: string,
  type: ResourceType | undefined,
  preserve: boolean,
): Promise<Finalized> {
  const { namespace, name } = parseTemplateKey(key);
  const template = type && (await readUncached(client, type, namespace, name));
  const placement = await placements.refresh(key);
  if (!placement) return { outcome: 'gone' };
  const { spec, metadata } = placement;
  const fate = templateFate(placement, template, templates.observedCascade(key, spec.templateUid));
  if (fate === 'alive') {
    // The namespace controller may delete the Placement first, and the template's deletion must still be recorded.
    const parent = namespace ? await readUncached(client, namespaces, '', namespace) : undefined;
    if (!metadata.deletionTimestamp || parent?.metadata.deletionTimestamp) return { outcome: 'waiting' };
    await placements.delete(key);
    return { outcome: 'reset', spec };
  }
  if (fate === 'unrecorded' || !spec.templateUid) {
    // The copies stay. This record only tells a new template of the same name where the data is.
    const { template, templateUid, hasVolumes, assignments } = spec;
    if (templateUid && hasVolumes)
      await deletions.record(templateUid, { template, propagationPolicy: 'Orphan', pending: [], assignments });
    await placements.delete(key);
    return { outcome: 'gone' };
  }

  const placed = [...(spec.assignments ?? []), ...(spec.formerClusters ?? [])].map(({ cluster }) => cluster);
  const deletion = await deletions.record(spec.templateUid, {
    template: spec.template,
    propagationPolicy: fate,
    preserve: preserve || spec.claim?.preserve || undefined,
    pending: fleet.clusters
      .map((cluster) => cluster.name)
      .filter((cluster) => placed.includes(cluster) || fleet.members.get(cluster)?.copies.get(key)),
    assignments: spec.hasVolumes ? spec.assignments : undefined,
  });
  const { pending, propagationPolicy } = deletion.spec;
  const awaited = pending.flatMap((cluster) => (deletions.pending(key, cluster) && fleet.members.get(cluster)) || []);
  for (const { applier } of awaited) applier.queue.add(key);
  // A member that cannot be reached or listed gets the deletion later.
  if (
    propagationPolicy === 'Foreground' &&
    awaited.some(({ reachable, copies }) => reachable && !copies.state(kindKey(spec.template)).problem)
  )
    return { outcome: 'waiting' };
  await placements.delete(key);
  return propagationPolicy === 'Orphan' ? { outcome: 'gone' } : { outcome: 'cascaded', spec };
}
