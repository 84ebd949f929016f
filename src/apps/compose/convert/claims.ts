// The PersistentVolumeClaims of named and anonymous volumes.
import { persistentvolumeclaims } from '../../../kube/api/core/v1.gen.ts';
import { volumeAnnotations } from '../../../kube/api/helpers/persistent-volumes.ts';
import type { Place } from '../file/tree.ts';
import type { Resource, Service, Volume } from '../model/types.ts';
import { digest, type Identity, type Manifest, manifest, objectName, resourceName } from './manifest.ts';

/** A claim needs a size, which local volumes do not enforce. */
const CLAIM_SIZE = '1Gi';

export const claimAnnotations = {
  /** Docker's name for a named volume. Several names, such as "a_b" and "a-b", have the same claim name. */
  volume: 'compose.skiff.dev/volume',
  /** On an anonymous volume's claim: its container, mount path and replica number. */
  container: 'compose.skiff.dev/container',
  target: 'compose.skiff.dev/target',
  replica: 'compose.skiff.dev/replica',
  /** Marks an anonymous volume whose container is gone, so that it is not mounted again. It is a label, except in 0.2.0. */
  replaced: 'compose.skiff.dev/replaced',
  /** The project that created the claim, while its file calls the volume external. */
  releasedBy: 'compose.skiff.dev/released-by',
} as const;

export interface AnonymousVolume {
  /** The service, or its container's name. */
  readonly owner: string;
  readonly target: string;
  /** From 1. */
  readonly replica: number;
}

/** The named volumes of a service that are PersistentVolumeClaims. */
export const claimedVolumes = ({ mounts }: Service): Volume[] =>
  mounts.flatMap((mount) => (mount.type === 'volume' && mount.volume && !mount.volume.device ? [mount.volume] : []));

export const dockerVolumeName = (project: string, { key, name }: Pick<Resource, 'key' | 'name'>): string =>
  name ?? `${project}_${key}`;

const claim = (identity: Identity): Manifest =>
  manifest(persistentvolumeclaims, identity, {
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: CLAIM_SIZE } } },
  });

export const namedClaim = (project: string, volume: Volume): Manifest =>
  claim({
    project,
    name: resourceName(volume),
    at: volume.at,
    labels: volume.labels,
    annotations: { [claimAnnotations.volume]: dockerVolumeName(project, volume) },
  });

/** Has the volume provisioned on `node`, where the scheduler then places its pods. */
export function claimOnNode(claim: Manifest, node: string | undefined): Manifest {
  if (node === undefined) return claim;
  const { metadata } = claim.object;
  const annotations = { ...metadata?.annotations, [volumeAnnotations.selectedNode]: node };
  return { ...claim, object: { ...claim.object, metadata: { ...metadata, annotations } } };
}

export const renamedClaim = ({ object, ...claim }: Manifest, name: string): Manifest => ({
  ...claim,
  name,
  object: { ...object, metadata: { ...object.metadata, name } },
});

/**
 * The name depends only on project, container, path and replica, so the volume survives other changes, also of the
 * workload's kind.
 */
export function anonymousClaim(project: string, { owner, target, replica }: AnonymousVolume, at: Place): Manifest {
  const container = objectName(owner);
  const readable = objectName(`${container}${target}`.slice(0, 40));
  return claim({
    project,
    name: `${readable}-${replica}-${digest(JSON.stringify([project, container, target]))}`,
    at,
    annotations: {
      [claimAnnotations.container]: container,
      [claimAnnotations.target]: target,
      [claimAnnotations.replica]: String(replica),
    },
  });
}
