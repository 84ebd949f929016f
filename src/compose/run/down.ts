import { type PersistentVolumeClaim, persistentvolumeclaims, pods } from '../../api/core/v1.gen.ts';
import { claimNamesOf } from '../../api/helpers/persistent-volumes.ts';
import { claimAnnotations, claimedVolumes } from '../convert/claims.ts';
import { declaredExternal, keyOf } from '../convert/convert.ts';
import { DEPENDS_ON_ANNOTATION, objectName, PROJECT_LABEL, resourceName } from '../convert/manifest.ts';
import type { Project } from '../model/types.ts';
import {
  type Found,
  type FoundWorkload,
  findOwn,
  isOriginal,
  isWrittenByUp,
  listWorkloads,
  remove,
  type Session,
  SUPPORTING_TYPES,
  serviceOf,
} from './inventory.ts';
import { migrate, planMigrations } from './migrate.ts';
import { isReplaced } from './renew-volumes.ts';
import { isAnonymous, reasonToKeep } from './volume-fates.ts';

export interface DownOptions {
  readonly volumes: boolean;
  readonly removeOrphans?: boolean;
  /** The Compose file. Without one, every service and named volume with the project's label counts as part of it. */
  readonly file?: Project;
  /** `file` was found in the working directory although -p names the project, so it may be another project's. */
  readonly fileMayBeUnrelated?: boolean;
}

const dependenciesOf = ({ metadata }: Found) => metadata.annotations?.[DEPENDS_ON_ANNOTATION]?.split(',') ?? [];
const claimsOf = ({ template }: FoundWorkload) =>
  template.spec?.volumes?.flatMap(({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName ?? []) ?? [];

/** Stops services in reverse dependency order and removes their objects. The namespace stays, as it may hold others. */
export async function down(session: Session, options: DownOptions): Promise<void> {
  const { report, project } = session;
  const [labelledWorkloads, labelled, claims] = await Promise.all([
    listWorkloads(session),
    findOwn(session, SUPPORTING_TYPES),
    findOwn(session, [persistentvolumeclaims]),
  ]);
  // After "convert | kubectl apply", only the labels identify the project's objects.
  const isApplied = labelledWorkloads.some((one) => isOriginal(one) && !isWrittenByUp(one));
  const isOwn = (found: Found) => isApplied || isOriginal(found);
  const [workloads, supporting] = [labelledWorkloads.filter(isOwn), labelled.filter(isOwn)];
  const file = options.fileMayBeUnrelated && !describes(options.file, workloads, claims) ? undefined : options.file;
  const isEnabled = (service = '') => !file || file.services.some(({ name }) => name === service);
  const migrations = await planMigrations(session, (pod) => !(options.volumes && isEnabled(serviceOf(pod))));

  if (workloads.length + supporting.length === 0) report(`The project ${project} is not running.`);
  await inReverseOrder(workloads, async (service, own) => {
    await migrate(
      session,
      migrations.filter((migration) => migration.service === service),
    );
    await Promise.all(own.map((workload) => remove(session, workload)));
    report(`${service}: removed`);
  });
  const external = new Set(file ? declaredExternal(file).map(keyOf) : []);
  await Promise.all(supporting.filter((found) => !external.has(keyOf(found))).map((found) => remove(session, found)));
  const copies = [...labelledWorkloads, ...labelled].filter((found) => !isOwn(found));
  if (copies.length > 0) report(`Kept objects that "up" did not create: ${copies.map(keyOf).join(', ')}`);

  if (!options.volumes) return reportKept(session, await findOwn(session, [persistentvolumeclaims]));
  const running = workloads.filter(({ isScaledToZero }) => !isScaledToZero);
  const attached = new Set(running.filter((one) => isEnabled(serviceOf(one))).flatMap(claimsOf));
  // Docker Compose leaves these containers in place, and so their volumes.
  const spared = running.filter((one) => {
    const service = serviceOf(one) ?? '';
    return !isEnabled(service) && (file?.declared.includes(service) || !options.removeOrphans);
  });
  const usedBy = new Map([
    ...spared.flatMap((one) => claimsOf(one).map((name) => [name, `the service ${serviceOf(one)}`] as const)),
    ...(await otherUsers(session, claims)),
  ]);
  const fates = claims.map((claim) => ({ claim, reason: reasonToKeep(claim, { file, attached, usedBy }) }));
  const deleted = fates.flatMap(({ claim, reason }) => (reason ? [] : claim));
  await Promise.all(deleted.map((claim) => remove(session, claim)));
  if (deleted.length > 0) report(`Deleted volumes: ${namesOf(deleted)}`);
  for (const { claim, reason } of fates) if (reason) report(`Kept the volume ${claim.name}: ${reason}`);
  if (deleted.length < claims.length) report(`To delete one: kubectl delete pvc -n ${objectName(project)} NAME`);
}

const namesOf = (claims: readonly Found[]) => claims.map(({ name }) => name).join(', ');

function describes(file: Project | undefined, workloads: readonly Found[], claims: readonly Found[]): boolean {
  if (!file) return false;
  const volumes = [...file.services.flatMap(claimedVolumes), ...file.external].map(resourceName);
  return (
    workloads.some((workload) => file.declared.includes(serviceOf(workload) ?? '')) ||
    claims.some(({ name }) => volumes.includes(name))
  );
}

async function inReverseOrder(
  workloads: readonly Found[],
  stop: (service: string, own: readonly Found[]) => Promise<void>,
): Promise<void> {
  for (let left = workloads; left.length > 0; ) {
    const needed = new Set(left.flatMap(dependenciesOf));
    const unneeded = left.filter((workload) => !needed.has(serviceOf(workload) ?? ''));
    // Services started from different versions of a file can form a cycle.
    const wave = unneeded.length > 0 ? unneeded : left;
    const byService = Map.groupBy(wave, (workload) => serviceOf(workload) ?? workload.name);
    await Promise.all([...byService].map(([service, own]) => stop(service, own)));
    left = left.filter((workload) => !wave.includes(workload));
  }
}

/** The pods that still mount the claims. In Docker, a volume with the same `name` in another project is the same volume. */
async function otherUsers({ client, project }: Session, claims: readonly Found[]): Promise<[string, string][]> {
  const podsIn = async (namespace: string) => (await client.resource(pods).list(namespace)).items;
  const users = (await podsIn(objectName(project))).flatMap((pod) =>
    claimNamesOf(pod).map((name): [string, string] => [name, `the pod ${pod.metadata.name}`]),
  );
  const volumeOf = ({ metadata }: Pick<PersistentVolumeClaim, 'metadata'>) =>
    metadata.annotations?.[claimAnnotations.volume];
  const shareable = claims.filter((claim) => volumeOf(claim)?.startsWith(`${project}_`) === false);
  if (shareable.length === 0) return users;
  const { items } = await client
    .resource(persistentvolumeclaims)
    .list('', { labelSelector: `${PROJECT_LABEL},${PROJECT_LABEL}!=${project}` });
  for (const other of items) {
    const own = shareable.find((claim) => volumeOf(claim) === volumeOf(other));
    const { namespace = '', name, labels } = other.metadata;
    if (own && (await podsIn(namespace)).some((pod) => claimNamesOf(pod).includes(name)))
      users.push([own.name, `the project ${labels?.[PROJECT_LABEL]}, which has a volume of that name,`]);
  }
  return users;
}

function reportKept({ report, project }: Session, claims: readonly Found[]): void {
  const { named, anonymous, replaced } = Object.groupBy(claims, (claim) => {
    if (isReplaced(claim)) return 'replaced';
    return isAnonymous(claim) ? 'anonymous' : 'named';
  });
  if (replaced) report(`Kept volumes that --renew-anon-volumes replaced: ${namesOf(replaced)}`);
  if (named) report(`Kept volumes: ${namesOf(named)} (--volumes deletes them)`);
  if (anonymous)
    report(
      `Kept anonymous volumes, which "up" mounts again: ${namesOf(anonymous)} ("kubectl delete pvc -n ${objectName(project)} NAME" deletes one)`,
    );
}
