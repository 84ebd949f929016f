import { persistentvolumeclaims } from '../../api/core/v1.gen.ts';
import { claimAnnotations } from '../convert/claims.ts';
import { type Application, declaredExternal } from '../convert/convert.ts';
import { type Manifest, objectName, PROJECT_LABEL } from '../convert/manifest.ts';
import type { Session } from './inventory.ts';
import { apply, existing, existingOwn } from './preflight.ts';

/** Creates a claim. One that exists stays as it is: it may have been resized, or given a StorageClass. */
export async function ensureClaim(session: Session, claim: Manifest): Promise<void> {
  const current = await existingOwn(session, claim);
  if (!current) return void (await apply(session, claim));
  if (current.metadata.labels?.[PROJECT_LABEL] === session.project) return;
  const metadata = {
    labels: { [PROJECT_LABEL]: session.project },
    annotations: { [claimAnnotations.releasedBy]: null },
  };
  await session.client
    .resource(persistentvolumeclaims)
    .patch(objectName(session.project), claim.name, { type: 'merge', body: { metadata } });
}

/** An object that the project created and the file now calls external must outlive `down --volumes`, even without the file. */
export async function releaseExternal(session: Session, { project }: Application): Promise<void> {
  for (const reference of declaredExternal(project)) {
    const { namespace = '', labels } = (await existing(session, reference))?.metadata ?? {};
    if (labels?.[PROJECT_LABEL] !== session.project) continue;
    const metadata = {
      labels: { [PROJECT_LABEL]: null },
      ...(reference.type === persistentvolumeclaims && {
        annotations: { [claimAnnotations.releasedBy]: session.project },
      }),
    };
    await session.client
      .resource(reference.type)
      .patch(namespace, reference.name, { type: 'merge', body: { metadata } });
  }
}
