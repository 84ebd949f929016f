// Skiff 0.1.0 kept anonymous volumes in `emptyDir`s and in the runtime's own directories, which are deleted with the
// pod. So does its agent for a new pod, if that pulls the image. Before such a pod is removed, they move into claims.
import { type Pod, pods } from '../../api/core/v1.gen.ts';
import { REQUIRE_MOUNTS_ANNOTATION } from '../../api/declared-volumes.ts';
import { volumeAnnotations } from '../../api/persistent-volumes.ts';
import { isPodActive, isPodTerminating } from '../../api/pod-status.ts';
import { anonymousClaim } from '../convert/claims.ts';
import { digest, type Manifest, objectName, PROJECT_LABEL } from '../convert/manifest.ts';
import { REVISION_ANNOTATION } from './annotations.ts';
import { ensureClaim } from './claims.ts';
import { listOwn, type Session, serviceOf } from './inventory.ts';
import { claimDirectory, hasStarted, type TransientVolume } from './node-files.ts';

export interface Migration {
  readonly service: string;
  readonly pod: Pod;
  readonly volume: TransientVolume;
  readonly claim: Manifest;
}

/** Finds the volumes of the pods that are about to be replaced or removed. It changes nothing. */
export async function planMigrations(
  session: Session,
  isAffected: (pod: Pod) => boolean,
  { skipRemote = false } = {},
): Promise<Migration[]> {
  const old = (await listOwn(session, pods))
    .filter((pod) => !isPodTerminating(pod) && isAffected(pod))
    // The pod that runs gets the first replica's claims, rather than an earlier attempt.
    .sort((a, b) => Number(isPodActive(b)) - Number(isPodActive(a)));
  const migrations: Migration[] = [];
  for (const [service, replicas] of Map.groupBy(old, serviceOf)) {
    if (service === undefined) continue;
    for (const [i, pod] of replicas.entries()) {
      const volumes = await session.nodeFiles?.transientVolumes(pod);
      if (!volumes && !skipRemote && mayHoldData(pod)) throw new Error(unreachable(session.project, service, pod));
      for (const volume of volumes ?? []) {
        const identity = { owner: volume.container, target: volume.target, replica: i + 1 };
        const claim = anonymousClaim(session.project, identity, { file: 'pod', line: 1, path: pod.metadata.name });
        migrations.push({ service, pod, volume, claim });
      }
    }
  }
  return migrations;
}

const mayHoldData = (pod: Pod): boolean =>
  pod.metadata.annotations?.[REVISION_ANNOTATION] !== undefined &&
  pod.metadata.annotations[REQUIRE_MOUNTS_ANNOTATION] === undefined &&
  isPodActive(pod) &&
  (pod.status.containerStatuses ?? []).some(hasStarted);

const unreachable = (project: string, service: string, { spec }: Pod): string =>
  `${service}: was started by Skiff 0.1.0, whose anonymous volumes are deleted with their pod, and this command cannot read the disk of the node ${spec.nodeName}. ` +
  'Run it as root on that machine, with its --data-dir. If the service has no data to keep, first run ' +
  `"kubectl delete deploy,ds,job -n ${objectName(project)} -l compose.skiff.dev/service=${service}"`;

/** The caller removes the pods next. A repeat after an interruption overwrites nothing. */
export async function migrate(session: Session, migrations: readonly Migration[]): Promise<void> {
  // A claim that does not bind must fail the command before anything has moved.
  const prepared = await Promise.all(
    migrations.map(async (migration) => ({ ...migration, directory: await provision(session, migration) })),
  );
  for (const { directory, ...migration } of prepared) {
    const { service, pod, volume, claim } = migration;
    let { name } = claim;
    if (!(await session.nodeFiles?.move(pod, volume, directory))) {
      // The claim has other data, so both are kept. If the second claim has files too, they are this volume's.
      name = objectName(`${name}-${digest(volume.path)}`);
      const object = { ...claim.object, metadata: { ...claim.object.metadata, name } };
      await session.nodeFiles?.move(
        pod,
        volume,
        await provision(session, { ...migration, claim: { ...claim, name, object } }),
      );
    }
    session.report(`${service}: moved the anonymous volume ${volume.target} to the claim ${name}`);
  }
}

/** Moves the VOLUME data of all projects' containers on this machine into claims. An `emptyDir` outlives its container. */
export async function saveImageVolumes(cluster: Omit<Session, 'project'>): Promise<void> {
  const { items } = await cluster.client.resource(pods).list('', { labelSelector: PROJECT_LABEL });
  const isFromUp = ({ metadata }: Pod) => metadata.annotations?.[REVISION_ANNOTATION] !== undefined;
  const isMounted = ({ pod, volume }: Migration) =>
    pod.spec.containers.some(
      ({ name, volumeMounts = [] }) =>
        name === volume.container && volumeMounts.some(({ mountPath }) => mountPath === volume.target),
    );
  for (const project of new Set(items.flatMap(({ metadata }) => metadata.labels?.[PROJECT_LABEL] ?? []))) {
    const session = { ...cluster, project };
    const migrations = (await planMigrations(session, isFromUp, { skipRemote: true })).filter((one) => !isMounted(one));
    await migrate(session, migrations);
    if (migrations.length > 0)
      session.report(
        `Run "skiff compose up" for the project ${project} after the next start: until then, these paths are empty.`,
      );
  }
}

async function provision(session: Session, { service, pod, volume, claim }: Migration): Promise<string> {
  const { metadata } = claim.object;
  const annotations = { ...metadata?.annotations, [volumeAnnotations.selectedNode]: pod.spec.nodeName ?? '' };
  await ensureClaim(session, { ...claim, object: { ...claim.object, metadata: { ...metadata, annotations } } });
  const directory = await claimDirectory(session, claim.name);
  if (directory !== undefined) return directory;
  throw new Error(
    `${service}: cannot move ${volume.target} to the claim ${claim.name}, which is not a local volume. ` +
      `Copy the files from ${volume.path} into the claim, then delete the service's workload with kubectl`,
  );
}
