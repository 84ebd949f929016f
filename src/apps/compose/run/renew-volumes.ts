// As in Docker, a new container gets new anonymous volumes, unless it replaces another without `--renew-anon-volumes`.
// The old volume is kept, so the new claim gets another name.
import { persistentvolumeclaims } from '../../../kube/api/core/v1.gen.ts';
import { unlessNotFound } from '../../../kube/api/machinery/errors.ts';
import type { KubeObject } from '../../../kube/api/machinery/resource.ts';
import { claimAnnotations } from '../convert/claims.ts';
import { objectName } from '../convert/manifest.ts';
import { claimsOf, type FoundWorkload, listOwn, type Session } from './inventory.ts';

type Claim = Pick<KubeObject, 'metadata'>;

export const isReplaced = ({ metadata }: Claim): boolean =>
  (metadata.labels?.[claimAnnotations.replaced] ?? metadata.annotations?.[claimAnnotations.replaced]) !== undefined;

const containerOf = ({ metadata }: Claim) => metadata.annotations?.[claimAnnotations.container];

/** Marks anonymous volumes, so that the next plan gives their containers new claims. Returns those that it marked. */
export async function markReplaced(session: Session, matches: (claim: Claim) => boolean): Promise<Claim[]> {
  const claims = (await listOwn(session, persistentvolumeclaims)).filter(
    (claim) => containerOf(claim) !== undefined && !isReplaced(claim) && matches(claim),
  );
  const body = { metadata: { labels: { [claimAnnotations.replaced]: 'true' } } };
  const resource = session.client.resource(persistentvolumeclaims);
  for (const { metadata } of claims)
    await resource.patch(metadata.namespace ?? '', metadata.name, { type: 'merge', body }).catch(unlessNotFound);
  return claims;
}

/** For `--renew-anon-volumes`. */
export async function renewVolumes(session: Session, services: readonly string[]): Promise<void> {
  const containers = new Set(services.map(objectName));
  for (const claim of await markReplaced(session, (one) => containers.has(containerOf(one) ?? ''))) {
    const { namespace, name } = claim.metadata;
    session.report(
      `${containerOf(claim)}: gets a new anonymous volume; the old one stays as the claim ${namespace}/${name}`,
    );
  }
}

/** Call once the workloads' containers are gone for good. Volumes that they had through `volumes_from` stay in use. */
export async function retireVolumesOf(session: Session, removed: readonly FoundWorkload[]): Promise<void> {
  const had = (workload: FoundWorkload, claim: Claim) =>
    claimsOf(workload).includes(claim.metadata.name) &&
    workload.template.spec?.containers.some(({ name }) => name === containerOf(claim));
  if (removed.flatMap(claimsOf).length > 0)
    reportRetired(session, await markReplaced(session, (claim) => removed.some((one) => had(one, claim))));
}

export function reportRetired({ report, project }: Session, claims: readonly Claim[]): void {
  if (claims.length === 0) return;
  const names = claims.map(({ metadata }) => metadata.name).join(' ');
  report(`Kept anonymous volumes, which a new container does not get: ${names.replaceAll(' ', ', ')}`);
  report(`To mount them again: kubectl label pvc -n ${objectName(project)} ${names} ${claimAnnotations.replaced}-`);
}

const versionOf = ({ metadata }: Claim) => Number(/-v(\d+)$/.exec(metadata.name)?.[1] ?? 1);

/** Maps the name of an anonymous volume's first claim to that of its claim in use, or else to a free name. */
export function currentClaims(claims: readonly Claim[]): (first: string) => string {
  const versions = Map.groupBy(claims, ({ metadata }) => metadata.name.replace(/-v\d+$/, ''));
  return (first) => {
    const existing = versions.get(first) ?? [];
    // There are two if the user has taken the label off an older one.
    const inUse = existing.toSorted((a, b) => versionOf(a) - versionOf(b)).find((claim) => !isReplaced(claim));
    if (inUse) return inUse.metadata.name;
    const taken = new Set(existing.map(({ metadata }) => metadata.name));
    let name = first;
    for (let version = 2; taken.has(name); version++) name = `${first}-v${version}`;
    return name;
  };
}
