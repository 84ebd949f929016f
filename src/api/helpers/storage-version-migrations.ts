import type { StorageVersionMigration } from '../storagemigration/v1beta1.gen.ts';

export const migrationIs = ({ status }: StorageVersionMigration, type: 'Succeeded' | 'Failed'): boolean =>
  status.conditions?.some((condition) => condition.type === type && condition.status === 'True') ?? false;
