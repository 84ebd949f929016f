import { isConditionTrue } from '../machinery/conditions.ts';
import type { StorageVersionMigration } from '../storagemigration/v1beta1.gen.ts';

export const migrationIs = ({ status }: StorageVersionMigration, type: 'Succeeded' | 'Failed'): boolean =>
  isConditionTrue(status.conditions, type);
