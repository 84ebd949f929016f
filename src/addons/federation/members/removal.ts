import type { Cascade } from '../api/template-deletion.ts';
import { containerKinds, isBuiltIn, volumeKinds } from '../templates/data-kinds.ts';
import type { Copy } from './copies.ts';

/** A stored reason to take a copy out of a member. Without one, a copy stays. */
export interface Removal {
  /** Delete: the template was deleted. The others: see `FormerCluster`. */
  readonly action: 'Delete' | 'Move' | 'Withdraw' | 'Release';
  /** Only the copy of this template is covered. */
  readonly templateUid?: string;
  readonly propagationPolicy?: Cascade;
  readonly preserve?: boolean;
  readonly moveVolumes?: boolean;
  /** The policy that selected the template. */
  readonly policy?: string;
  /** Called once the removal is confirmed complete in the member. */
  done?(): void;
}

/** Delete with a propagation policy, remove the hub's label, scale to zero, or nothing. */
export type RemovalStep = Cascade | 'release' | 'stop' | undefined;

/** What a removal permits for a copy. */
export function removalStep(kind: string, copy: Copy, removal: Removal): RemovalStep {
  const { action, templateUid, propagationPolicy = 'Background' } = removal;
  if (containerKinds.has(kind)) return undefined;
  // Earlier releases wrote no UID on most copies.
  if (templateUid && templateUid !== (copy.templateUid ?? templateUid)) return undefined;
  if (action === 'Delete') return removal.preserve || copy.preserve ? 'release' : propagationPolicy;
  if (volumeKinds.has(kind)) return undefined;
  if (action === 'Release' || (action === 'Withdraw' && copy.preserve)) return 'release';
  if (copy.hasVolumes && !removal.moveVolumes) return undefined;
  // Deleting these would, or might, delete claims.
  if (!isBuiltIn(kind) || copy.retention?.whenDeleted === 'Delete') return copy.replicas ? 'stop' : undefined;
  // A CronJob's running Jobs finish where they are.
  return Array.isArray(copy.status?.active) && copy.status.active.length > 0 ? 'Orphan' : 'Background';
}
