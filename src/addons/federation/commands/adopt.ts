import { type Assignment, type Claim, placements } from '../../../api/contracts/federation/placement.ts';
import { clusterpropagationpolicies, propagationpolicies } from '../../../api/contracts/federation/policies.ts';
import { isFederationTemplate, runnableKinds, TEMPLATE_LABEL } from '../../../api/contracts/federation-template.ts';
import { namespaces } from '../../../api/core/v1.gen.ts';
import { isNotFound, isWriteRace, unlessNotFound } from '../../../api/machinery/errors.ts';
import { apiVersionOf, type KubeObject } from '../../../api/machinery/resource.ts';
import type { Client } from '../../../client/client.ts';
import { retryOnConflict } from '../../../client/retry.ts';
import { messageOf } from '../../../utils/errors/message-of.ts';
import {
  HUB_LABEL,
  keyOfRef,
  kindKey,
  PRESERVE_ANNOTATION,
  TEMPLATE_ANNOTATION,
  TEMPLATE_GENERATION_ANNOTATION,
  TEMPLATE_UID_ANNOTATION,
} from '../api/names.ts';
import { placementName } from '../api/placement-name.ts';
import { strategyOf } from '../scheduling/divide.ts';
import { objectAt } from '../templates/json-path.ts';
import { portable } from '../templates/portable.ts';
import { claimOf } from '../templates/select.ts';
import { replicasOf, runsOnce } from '../templates/workload.ts';
import { type CopySelection, describeCopy, type FoundCopy, withUnmanagedCopies } from './copies.ts';

export interface AdoptOptions extends CopySelection {
  /** Called with an output line for each adopted copy. */
  report(line: string): void;
}

const MAX_CONFLICTS = 10;

/** Makes the hub manage copies again, creating their templates where needed. Returns what was not adopted, and why. */
export function adoptCopies(hub: Client, options: AdoptOptions): Promise<readonly string[]> {
  return withUnmanagedCopies(hub, options, async ({ copies, problems }) => {
    const kept = copies.filter(({ state }) => state === 'Kept');
    const failures = (options.objects?.length ? kept : []).map(
      (copy) =>
        `${describeCopy(copy)} has a template that is no longer placed there; change its policy to use it again`,
    );
    const groups = Map.groupBy(
      copies.filter((copy) => !kept.includes(copy)),
      keyOfRef,
    );
    for (const group of groups.values()) {
      try {
        await adopt(hub, group);
        for (const copy of group) options.report(`Adopted ${describeCopy(copy)}.`);
      } catch (error) {
        failures.push(`cannot adopt ${group.map(describeCopy).join(', ')}: ${messageOf(error)}`);
      }
    }
    if (groups.size + failures.length === 0) options.report('There is nothing to adopt.');
    return [...problems, ...failures];
  });
}

/** `copies` have the same key. */
async function adopt(hub: Client, copies: readonly FoundCopy[]): Promise<void> {
  // Adoption resolves a conflict only for a Job or Pod, where the template's UID is the only obstacle.
  if (copies.some((copy) => copy.state === 'Conflict' && !runsOnce(kindKey(copy))))
    throw new Error('it cannot be updated to its template; change the template, or prune the copy');
  const objects = await Promise.all(copies.map((one) => one.client.resource(one.type).get(one.namespace, one.name)));
  const [[first], [source]] = [copies, objects];
  if (!first || !source) return;
  const { type, group, kind, namespace, name } = first;
  const assignments = copies.map(({ member }, i) => ({ cluster: member, replicas: replicasOf(objects[i]) ?? 1 }));
  const policies = [
    ...(namespace ? (await hub.resource(propagationpolicies).list(namespace)).items : []),
    ...(await hub.resource(clusterpropagationpolicies).list('')).items,
  ];
  const existing = await hub.resource(type).get(namespace, name).catch(unlessNotFound);
  if (existing && runnableKinds.has(kindKey(type)) && !isFederationTemplate(existing))
    throw new Error(`the hub runs its own ${kind} of this name; delete that one, or prune the copy`);
  const claim = (await claimOf(policies, kindKey(type), existing ?? source)) ?? adoptionClaim(source, assignments);
  const template = existing ?? (await createTemplate(hub, first, source, claim, assignments));
  const templateUid = template.metadata.uid;
  for (const { client, type, uid } of copies) {
    const metadata = { uid, annotations: { [TEMPLATE_UID_ANNOTATION]: templateUid } };
    await client.resource(type).patch(namespace, name, { type: 'merge', body: { metadata } });
  }

  const ref = { group, kind, namespace, name };
  const location = placementName(ref);
  const api = hub.resource(placements);
  const assign = async () => {
    const old = await api.get(location.namespace, location.name).catch(unlessNotFound);
    const known = old?.spec.assignments ?? [];
    const added = assignments.filter(({ cluster }) => !known.some((one) => one.cluster === cluster));
    if (added.length === 0) return;
    const spec = {
      ...old?.spec,
      template: ref,
      templateUid,
      claim: old?.spec.claim ?? claim,
      assignments: [...known, ...added],
      formerClusters: old?.spec.formerClusters?.filter(({ cluster }) => !added.some((one) => one.cluster === cluster)),
    };
    await (old ? api.update({ ...old, spec }) : api.create(location.namespace, { metadata: location, spec }));
  };
  await retryOnConflict(assign, { attempts: MAX_CONFLICTS, retryIf: isWriteRace });
}

/** For a template that no policy selects: placement rules that keep its current clusters and replica counts. */
function adoptionClaim(source: KubeObject, assignments: readonly Assignment[]): Claim {
  const staticWeightList = assignments.map(({ cluster, replicas }) => ({
    targetCluster: { clusterNames: [cluster] },
    weight: replicas,
  }));
  const isDivided = new Set(assignments.map(({ replicas }) => replicas)).size > 1;
  return {
    policy: `Adoption/${source.kind.toLowerCase()}-${source.metadata.name}`,
    rules: {
      clusterAffinity: { clusterNames: assignments.map(({ cluster }) => cluster) },
      ...(isDivided && { replicaScheduling: { weightPreference: { staticWeightList } } }),
    },
    propagateDeps: true,
    preserve: source.metadata.annotations?.[PRESERVE_ANNOTATION] === 'true',
    moveVolumes: false,
  };
}

async function createTemplate(
  hub: Client,
  { type, namespace, name }: FoundCopy,
  source: KubeObject,
  claim: Claim,
  assignments: readonly Assignment[],
): Promise<KubeObject> {
  const kind = kindKey(type);
  const manifest = portable(kind, source);
  const strings = (field: string, ...omitted: readonly string[]) =>
    Object.fromEntries(
      Object.entries(objectAt(manifest, 'metadata', field) ?? {})
        .filter(([key]) => !omitted.includes(key))
        .map(([key, value]) => [key, String(value)]),
    );
  const metadata = {
    name,
    labels: { ...strings('labels', HUB_LABEL), ...(runnableKinds.has(kind) && { [TEMPLATE_LABEL]: 'true' }) },
    annotations: strings(
      'annotations',
      TEMPLATE_ANNOTATION,
      TEMPLATE_GENERATION_ANNOTATION,
      TEMPLATE_UID_ANNOTATION,
      PRESERVE_ANNOTATION,
    ),
  };
  const counts = assignments.map((one) => one.replicas);
  const replicas = strategyOf(claim.rules) === 'duplicated' ? Math.max(...counts) : counts.reduce((a, b) => a + b);
  const scaled = replicasOf(source) !== undefined && { spec: { ...objectAt(manifest, 'spec'), replicas } };
  if (namespace && !(await hub.resource(namespaces).get('', namespace).catch(unlessNotFound)))
    await hub.resource(namespaces).create('', { metadata: { name: namespace } });
  const draft = { ...manifest, ...scaled, apiVersion: apiVersionOf(type), kind: type.kind, metadata };
  return hub
    .resource(type)
    .create(namespace, draft)
    .catch((error: unknown) => {
      throw isNotFound(error) ? new Error(`the hub has no kind ${type.kind}; install its CRD on the hub`) : error;
    });
}
