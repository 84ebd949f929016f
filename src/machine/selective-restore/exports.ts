// What other components may import from machine/selective-restore. Load it on demand: no daemon needs it.
export { discover, type Served } from './discovery.ts';
export { exportObjects } from './export-objects.ts';
export { isGenerated } from './leave-out.ts';
export { type ApiObject, asApiObject, groupKindOf, hasBuiltInGroup, isOfType, nameOf, objectsAt } from './objects.ts';
export { isBeingFilled } from './plan-claims.ts';
export { isFinishedJob } from './portable.ts';
export type { ClaimName, RestoreReport, RestoreRequest, Selection, VolumeSource } from './request.ts';
export { claimKey, isCopy, selectedNamespaces } from './request.ts';
export { restoreSelection } from './restore.ts';
export { podSpecOf, resourceOf, STOPPED, stopPatches, usesClaim } from './workloads.ts';
export { pause } from './write-object.ts';
