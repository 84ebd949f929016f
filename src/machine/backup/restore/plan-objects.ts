// Decides what happens to each object but the claims. It only reads the cluster.
import type { Node } from '../../../kube/api/core/v1.gen.ts';
import { isDefaultClass } from '../../../kube/api/helpers/default-class.ts';
import { isNodeReady } from '../../../kube/api/helpers/node-conditions.ts';
import { ApiError, unlessNotFound } from '../../../kube/api/machinery/errors.ts';
import { apiVersionOf, type KubeObject, type ResourceType } from '../../../kube/api/machinery/resource.ts';
import type { Client } from '../../../kube/client/client.ts';
import { deepEqual } from '../../../kube/schema/json/equal.ts';
import { fieldOf, textAt } from '../../../kube/schema/json/fields.ts';
import { inParallel } from '../../../lib/async/in-parallel.ts';
import { isCopy, type RestoreRequest, selectedClaims, selectedNamespaces } from '../model/request.ts';
import { discover } from '../objects/discovery.ts';
import { whyLeftOut } from '../objects/leave-out.ts';
import { type ApiObject, drop, groupKindOf, hasBuiltInGroup, nameOf, objectsAt, put } from '../objects/objects.ts';
import { CRD, clusterObjectsFor, isClass, subjectNamespace } from './needs.ts';
import { rankOf } from './order.ts';
import { hasContentOf, isFinishedJob, portable, replacementOf } from './portable.ts';
import type { Source } from './read-source.ts';
import { moveToNamespace, notesOnAddresses, serviceAddresses, suspendRuns } from './rename.ts';
import { podSpecOf, resourceOf, stopPatches } from './workloads.ts';

export interface ObjectStep {
  readonly source: ApiObject;
  readonly wanted: ApiObject;
  readonly type: ResourceType<ApiObject>;
  readonly isCustom: boolean;
  readonly rank: number;
  readonly action: 'create' | 'replace' | 'unchanged';
  /** The live workload, if its pods differ from the wanted ones and so must not get restored data. */
  readonly outdated?: ApiObject;
  /** The API server's answer to a dry run of the update, if that failed. */
  readonly refusal?: ApiError;
}

/** What both halves of a plan have to say. */
export interface Findings {
  readonly skipped: { readonly object: string; readonly why: string }[];
  readonly notes: string[];
  /** What `overwrite` allows. */
  readonly conflicts: string[];
  /** What nothing allows. */
  readonly obstacles: string[];
}

export type TypeFinder = (object: Pick<KubeObject, 'apiVersion' | 'kind'>) => ResourceType<ApiObject> | undefined;

export async function planObjects(
  request: RestoreRequest,
  source: Source,
  nodes: readonly Node[],
  findings: Findings,
): Promise<{ readonly steps: ObjectStep[]; readonly typeOf: TypeFinder }> {
  const { client, selection, signal } = request;
  const options = { isCopy: isCopy(request), onlyClaims: selectedClaims(selection) !== undefined };
  const { needed, withheld } = clusterObjectsFor(source, selectedNamespaces(selection), options);
  const skip = (object: ApiObject, why: string) => void findings.skipped.push({ object: nameOf(object), why });
  for (const object of withheld) skip(object, "a copy does not get the original's cluster-wide rights and objects");
  const served = await discover(client, (text) => findings.notes.push(`In this cluster, ${text}.`), signal);
  const crds = source.clusterScoped.filter((one) => groupKindOf(one) === CRD);
  const customKinds = new Set(crds.flatMap(typesOf).map(({ kind, group }) => `${kind}.${group}`));
  const isServed = (type: ResourceType) => served.some(({ group, kind }) => group === type.group && kind === type.kind);
  const coming = crds.filter((one) => needed.includes(one)).flatMap(typesOf);
  const types = new Map(
    [...served, ...coming.filter((type) => !isServed(type))].map((type) => [
      `${apiVersionOf(type)} ${type.kind}`,
      type,
    ]),
  );
  const typeOf: TypeFinder = ({ apiVersion, kind }) => types.get(`${apiVersion} ${kind}`);

  const addresses = serviceAddresses(source.selected);

  async function plan(object: ApiObject): Promise<ObjectStep | undefined> {
    signal.throwIfAborted();
    const [why, type] = [whyLeftOut(object, options.isCopy), typeOf(object)];
    if (why || !type) return skip(object, why ?? `this cluster does not serve ${object.kind} in ${object.apiVersion}`);
    const notes: string[] = [];
    const wanted = adapt(request, object, nodes, notes);
    if (options.isCopy) notes.push(...notesOnAddresses(wanted, addresses));
    const isCustom = customKinds.has(groupKindOf(object)) || !hasBuiltInGroup(object);
    const step = { source: object, wanted, type, isCustom, rank: rankOf(object, isCustom) };
    const { namespace = '', name } = wanted.metadata;
    const live = await client.resource(type).get(namespace, name).catch(unlessNotFound);
    const written = (action: 'create' | 'replace'): ObjectStep => {
      findings.notes.push(...notes);
      return { ...step, action };
    };
    if (!live) return written('create');
    if (live.metadata.deletionTimestamp)
      return void findings.obstacles.push(`${nameOf(live)} is being deleted; run the command again when it is gone`);
    if (options.onlyClaims) return undefined;
    const { isUnchanged, refusal } = await tryUpdate(client, type, live, wanted);
    if (isUnchanged) return { ...step, action: 'unchanged' };
    if (isFinishedJob(live)) return skip(wanted, 'it has finished in this cluster, and would run again');
    if (isShared(request, wanted)) return skip(wanted, 'this cluster has a different one, which others may use');
    if (deletesClaims(live, wanted))
      findings.obstacles.push(
        `${nameOf(live)} would get fewer replicas, and its policy would delete their claims. Scale it down in a way that keeps them, and wait for those pods to end: ${scaleDownCommand(wanted)}`,
      );
    const hasOtherPods =
      resourceOf(live) !== undefined && (!deepEqual(podSpecOf(live), podSpecOf(wanted)) || isShrinking(live, wanted));
    // An operator would start it again at once.
    const isOperated = live.metadata.ownerReferences?.some(({ controller }) => controller);
    if (hasOtherPods && isOperated && stopPatches(live))
      findings.notes.push(
        `${nameOf(live)} has other pods now, which its operator may start on restored data. Stopping both first prevents that.`,
      );
    if (!isPlaceholder(live)) findings.conflicts.push(nameOf(wanted));
    return { ...written('replace'), refusal, outdated: hasOtherPods && !isOperated ? live : undefined };
  }

  const objects = [...needed, ...source.selected.filter((one) => groupKindOf(one) !== 'PersistentVolumeClaim')];
  const steps = new Map<ApiObject, ObjectStep | undefined>();
  await inParallel(objects, async (object) => void steps.set(object, await plan(object)), 8);
  return { steps: objects.flatMap((one) => steps.get(one) ?? []).sort((a, b) => a.rank - b.rank), typeOf };
}

function typesOf(crd: ApiObject): ResourceType<ApiObject>[] {
  const text = (...path: string[]) => textAt(crd, 'spec', ...path) ?? '';
  return objectsAt(crd, 'spec', 'versions').map(({ name }) => ({
    group: text('group'),
    version: String(name),
    resource: text('names', 'plural'),
    kind: text('names', 'kind'),
    namespaced: text('scope') === 'Namespaced',
  }));
}

function adapt(request: RestoreRequest, object: ApiObject, nodes: readonly Node[], notes: string[]): ApiObject {
  const wanted = portable(object);
  const namespaces = selectedNamespaces(request.selection);
  const { toNamespace } = request;
  const [from = ''] = namespaces;
  if (toNamespace !== undefined && toNamespace !== from) notes.push(...moveToNamespace(wanted, from, toNamespace));
  if (groupKindOf(wanted) === 'Pod') {
    const isHome = (node: Node) => node.metadata.name === textAt(wanted, 'spec', 'nodeName') && isNodeReady(node);
    // Its claims decide where a pod runs.
    if (!nodes.some(isHome) || objectsAt(wanted, 'spec', 'volumes').some((one) => one.persistentVolumeClaim))
      drop(wanted, ['spec'], 'nodeName');
  }
  // Its status is written before it is resumed.
  if (isFinishedJob(object)) put(wanted, ['spec'], 'suspend', true);
  else if (isCopy(request) && !request.stopSource) notes.push(...suspendRuns(wanted));
  if (wanted.kind === 'ClusterRoleBinding' && namespaces !== 'all') {
    const subjects = objectsAt(wanted, 'subjects');
    const own = subjects.filter((one) => namespaces.includes(subjectNamespace(one) ?? ''));
    if (own.length > 0 && own.length < subjects.length) {
      wanted.subjects = own;
      notes.push(`${nameOf(wanted)} is restored only for the service accounts of the selected namespaces.`);
    }
  }
  // A new default would change what other namespaces get.
  if (isDefaultClass(wanted) || (wanted.globalDefault === true && namespaces !== 'all')) {
    const marks = Object.keys(wanted.metadata.annotations ?? {}).filter((key) => key.endsWith('/is-default-class'));
    drop(wanted, ['metadata', 'annotations'], ...marks);
    delete wanted.globalDefault;
    notes.push(`${nameOf(wanted)} was the default in the source; this cluster's default does not change.`);
  }
  return wanted;
}

async function tryUpdate(client: Client, type: ResourceType<ApiObject>, live: ApiObject, wanted: ApiObject) {
  if (hasContentOf(live, wanted)) return { isUnchanged: true };
  try {
    // The source may lack this version's defaults, or have fields that it prunes.
    const options = { dryRun: true, fieldValidation: 'Ignore' } as const;
    return {
      isUnchanged: hasContentOf(live, await client.resource(type).update(replacementOf(live, wanted), options)),
    };
  } catch (error) {
    if (error instanceof ApiError) return { refusal: error };
    throw error;
  }
}

/** The further replicas of a StatefulSet have claims of their own, which are not restored. */
const losesReplicas = (live: ApiObject, wanted: ApiObject, field = 'spec'): boolean =>
  live.kind === 'StatefulSet' && Number(fieldOf(wanted, 'spec', 'replicas')) < Number(fieldOf(live, field, 'replicas'));

/** Also one that an interrupted restore has scaled down, while its pods are still ending. */
const isShrinking = (live: ApiObject, wanted: ApiObject): boolean =>
  losesReplicas(live, wanted) || (live.kind === 'StatefulSet' && fieldOf(live, 'spec', 'replicas') === 0);

const deletesClaims = (live: ApiObject, wanted: ApiObject): boolean =>
  textAt(wanted, 'spec', 'persistentVolumeClaimRetentionPolicy', 'whenScaled') === 'Delete' &&
  (losesReplicas(live, wanted) || losesReplicas(live, wanted, 'status'));

function scaleDownCommand(wanted: ApiObject): string {
  const { namespace, name } = wanted.metadata;
  const spec = {
    replicas: Number(fieldOf(wanted, 'spec', 'replicas')),
    persistentVolumeClaimRetentionPolicy: { whenScaled: 'Retain' },
  };
  return `kubectl -n ${namespace} patch statefulset ${name} -p '${JSON.stringify({ spec })}'`;
}

/** Such an object is created if it is missing, and never replaced. */
function isShared({ selection }: RestoreRequest, object: ApiObject): boolean {
  const isAll = selectedNamespaces(selection) === 'all';
  if (object.metadata.namespace) return isAll && object.metadata.namespace.startsWith('kube-');
  if (object.kind === 'Namespace') return false;
  return !isAll || isClass(object) || groupKindOf(object) === CRD;
}

/** What the cluster creates by itself has nothing to lose. */
export function isPlaceholder(live: ApiObject): boolean {
  const { metadata, apiVersion: _, kind, ...content } = portable(live);
  const isEmpty = Object.keys({ ...content, ...metadata.labels, ...metadata.annotations }).length === 0;
  return isEmpty && kind === 'ServiceAccount' && metadata.name === 'default';
}
