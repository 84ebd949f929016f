// Turns an object into its copy in another namespace.
import { LAST_APPLIED } from '../../../kube/api/machinery/annotations.ts';
import { fieldOf, textAt } from '../../../kube/schema/json/fields.ts';
import { type ApiObject, drop, groupKindOf, nameOf, nestedObjects, objectsAt, put } from '../objects/objects.ts';
import { HELM_NAMESPACE } from './needs.ts';
import { dropClusterIPs, dropNodePorts } from './portable.ts';
import { podSpecOf, suspendCommand } from './workloads.ts';

const NAME_LABEL = 'kubernetes.io/metadata.name';
const ROUTES = /^(Ingress\.networking\.k8s\.io|\w+Route\.gateway\.networking\.k8s\.io)$/;

/** Changes the object in place. Returns what the user has to know about the copy. */
export function moveToNamespace(object: ApiObject, from: string, to: string): string[] {
  const kind = groupKindOf(object);
  if (kind === 'Namespace') put(object, ['metadata'], 'name', to);
  else if (object.metadata.namespace) put(object, ['metadata'], 'namespace', to);
  else return [];
  drop(object, ['metadata', 'annotations'], LAST_APPLIED);
  if (object.metadata.annotations?.[HELM_NAMESPACE] === from)
    put(object, ['metadata', 'annotations'], HELM_NAMESPACE, to);
  for (const one of nestedObjects([object.spec, object.subjects])) {
    for (const key of ['namespace', NAME_LABEL]) if (one[key] === from) one[key] = to;
    for (const key of one.key === NAME_LABEL ? ['values'] : ['namespaces']) {
      const names = one[key];
      if (Array.isArray(names)) one[key] = names.map((name: unknown) => (name === from ? to : name));
    }
  }
  for (const subject of objectsAt(object, 'subjects'))
    subject.name = textAt(subject, 'name')?.replace(new RegExp(`^(system:serviceaccounts?:)${from}(?=:|$)`), `$1${to}`);
  const notes: string[] = [];
  if (kind === 'Service') {
    dropClusterIPs(object);
    dropNodePorts(object);
    if (/"(externalIPs|loadBalancerIP)":/.test(JSON.stringify(object.spec)))
      notes.push(`${nameOf(object)} does not get the original's external addresses.`);
    drop(object, ['spec'], 'externalIPs', 'loadBalancerIP');
  }
  if (ROUTES.test(kind)) notes.push(`${nameOf(object)} has the same hosts and paths as the original.`);
  if (objectsAt(podSpecOf(object), 'volumes').some(({ hostPath, nfs }) => hostPath ?? nfs))
    notes.push(`${nameOf(object)} mounts the same hostPath or NFS directory as the original.`);
  // A pod's search path also completes "db.shop".
  const service = new RegExp(`\\.${from}(\\.svc|(?![\\w-]|\\.\\w))`, 'i');
  if (textsOf(object).some((text) => service.test(text)))
    notes.push(`${nameOf(object)} has text that names a Service in ${from}, so the copy may connect to the original.`);
  return notes;
}

/** The names of Services by their cluster IPs. */
export const serviceAddresses = (objects: readonly ApiObject[]): Map<unknown, string> =>
  new Map(
    objects
      .filter((one) => groupKindOf(one) === 'Service')
      .flatMap((one) => [fieldOf(one, 'spec', 'clusterIPs')].flat().map((ip) => [ip, nameOf(one)])),
  );

export const notesOnAddresses = (copy: ApiObject, services: ReadonlyMap<unknown, string>): string[] =>
  textsOf(copy)
    .flatMap((text) => text.match(/(?<!\d)\d{1,3}(\.\d{1,3}){3}|\b[\da-f]{1,4}(:[\da-f]{0,4}){2,7}/g) ?? [])
    .filter((ip) => services.has(ip))
    .map((ip) => `${nameOf(copy)} has the address of ${services.get(ip)}, so the copy may connect to the original.`);

const textsOf = (object: ApiObject): string[] =>
  groupKindOf(object) === 'Secret'
    ? Object.values(object.data ?? {}).map((value) => Buffer.from(String(value), 'base64').toString('latin1'))
    : [JSON.stringify([object.spec, object.data, object.metadata.annotations])];

/** Keeps the copy of a Job or CronJob from doing the original's work again. Changes it in place, and returns a note. */
export function suspendRuns(object: ApiObject): string[] {
  if (!/^(Cron)?Job\.batch$/.test(groupKindOf(object)) || fieldOf(object, 'spec', 'suspend')) return [];
  put(object, ['spec'], 'suspend', true);
  const start = suspendCommand(object, false);
  return [`${nameOf(object)} is suspended, because it may act on the original. To start it: ${start}`];
}
