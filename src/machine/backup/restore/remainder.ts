// What still differs from the source after a restore. It only reads the cluster.
import { LAST_APPLIED } from '../../../kube/api/machinery/annotations.ts';
import { unlessNotFound } from '../../../kube/api/machinery/errors.ts';
import { isManifest } from '../../../kube/api/machinery/manifests.ts';
import { readReleaseRecord } from '../../../kube/helm/release-record.ts';
import { parseDocument, splitDocuments } from '../../../kube/schema/yaml/documents.ts';
import { isCopy, type RestoreRequest } from '../model/request.ts';
import { exportObjects } from '../objects/export-objects.ts';
import { isGenerated, whyLeftOut } from '../objects/leave-out.ts';
import { type ApiObject, asApiObject, groupKindOf, nameOf } from '../objects/objects.ts';
import type { Plan } from './apply.ts';
import { isPlaceholder } from './plan-objects.ts';
import { portable } from './portable.ts';
import type { Source } from './read-source.ts';

const MAX_NAMED = 50;
const GUARDS = ['ValidatingWebhookConfiguration', 'MutatingWebhookConfiguration', 'ValidatingAdmissionPolicyBinding'];

const isRelease = (object: ApiObject): boolean => object.kind === 'Secret' && object.type === 'helm.sh/release.v1';

export async function remainderOf(request: RestoreRequest, source: Source, plan: Plan): Promise<string[]> {
  const { selection, overwrite } = request;
  if (!('namespaces' in selection)) return [];
  const notes = overwrite ? await leftovers(request, source, plan, selection.namespaces) : [];
  if (selection.namespaces === 'all') return notes;
  notes.push(...(await absentGuards(request, source, plan)));
  if (!isCopy(request))
    for (const record of source.selected.filter(isRelease)) notes.push(...outsideOf(record, selection.namespaces));
  return notes;
}

/** Nothing is deleted, so what an earlier import or a later change has added stays, such as a right that the source has revoked. */
async function leftovers(
  { client, toNamespace, signal }: RestoreRequest,
  { selected }: Source,
  { objects }: Plan,
  chosen: readonly string[] | 'all',
): Promise<string[]> {
  const keyOf = (one: ApiObject, namespace = one.metadata.namespace) =>
    `${groupKindOf(one)} ${namespace}/${one.metadata.name}`;
  const present = objects
    .filter(({ wanted, action }) => wanted.kind === 'Namespace' && action !== 'create')
    .map(({ wanted }) => wanted.metadata.name)
    .filter((name) => !name.startsWith('kube-'));
  if (present.length === 0) return [];
  const known = new Set(selected.map((one) => keyOf(one, toNamespace)));
  const planned = new Map(objects.map(({ wanted }) => [keyOf(wanted), wanted]));
  const notes: string[] = [];
  let count = 0;
  const note = (text: string) => void (++count <= MAX_NAMED && notes.push(text));
  const options = { namespaces: chosen === 'all' ? undefined : present, warn: () => {}, signal };
  for await (const value of exportObjects(client, options)) {
    const live = asApiObject(value);
    const { name, namespace, ownerReferences } = live.metadata;
    if (!present.includes(namespace ?? (live.kind === 'Namespace' ? name : ''))) continue;
    const wanted = planned.get(keyOf(live));
    const extra = wanted ? extraKeys(live, wanted) : [];
    if (extra.length > 0) note(`${nameOf(live)} keeps what the source lacks: ${extra.join(', ')}.`);
    if (wanted || known.has(keyOf(live)) || ownerReferences?.length || live.kind === 'Endpoints') continue;
    if (isGenerated(live) || whyLeftOut(live, false) || isPlaceholder(live)) continue;
    const advice = isRelease(live) ? ' Helm takes the highest revision for the present one: delete a later one.' : '';
    note(`${nameOf(live)} is not in the source, and stays.${advice}`);
  }
  return count > MAX_NAMED ? [...notes, `${count - MAX_NAMED} more objects have what the source lacks.`] : notes;
}

function extraKeys(live: ApiObject, wanted: ApiObject): string[] {
  const { metadata } = portable(live);
  return (['label', 'annotation'] as const).flatMap((what) =>
    Object.keys(metadata[`${what}s`] ?? {})
      .filter((key) => key !== LAST_APPLIED && wanted.metadata[`${what}s`]?.[key] === undefined)
      .map((key) => `the ${what} ${key}`),
  );
}

/** A namespace may do here what these refused in the source. */
async function absentGuards({ client }: RestoreRequest, source: Source, { objects, typeOf }: Plan): Promise<string[]> {
  const planned = new Set(objects.map((step) => step.source));
  const notes: string[] = [];
  for (const guard of source.clusterScoped.filter((one) => GUARDS.includes(one.kind) && !planned.has(one))) {
    const type = typeOf(guard);
    if (!type || !(await client.resource(type).get('', guard.metadata.name).catch(unlessNotFound)))
      notes.push(`${nameOf(guard)} is not part of the selection, so its rules do not apply here.`);
  }
  return notes;
}

/** A release's objects in other namespaces are not restored, because nobody asked for a change there. */
function outsideOf(record: ApiObject, namespaces: readonly string[]): string[] {
  const { namespace, labels } = record.metadata;
  if (labels?.status !== 'deployed') return [];
  const title = `The Helm release ${namespace}/${labels.name}`;
  let outside: string[];
  try {
    outside = splitDocuments(readReleaseRecord(record).manifest)
      .filter(({ text }) => text.includes('namespace'))
      .map(parseDocument)
      .filter(isManifest)
      .filter(({ metadata }) => metadata.namespace && !namespaces.includes(metadata.namespace))
      .map(nameOf);
  } catch {
    return [`${title} has a record that cannot be read, so it may have objects in other namespaces.`];
  }
  if (outside.length === 0) return [];
  const named = JSON.stringify(outside.slice(0, MAX_NAMED).map((name) => name.slice(0, 400))).slice(1, -1);
  return [
    `${title} has objects outside the selection, which its next "helm upgrade" creates if they are missing: ${named}.`,
  ];
}
