import { migrationIs } from '../../api/storage-version-migrations.ts';
import type { StorageVersionMigration } from '../../api/storagemigration/v1beta1.gen.ts';
import { checkImmutable, type FieldErrorList } from '../../api/validation/values.ts';
import { fieldErrors, Path } from '../../schema/field-error.ts';
import { checkMetaConditions } from './conditions.ts';

const CONDITIONS = Path.of('status', 'conditions');
const VERSION = Path.of('status', 'resourceVersion');

export function validateMigration({ spec }: StorageVersionMigration): FieldErrorList {
  if (spec.resource.resource) return [];
  return [fieldErrors.required(Path.of('spec', 'resource', 'resource'), 'resource is required')];
}

export function validateMigrationUpdate(
  migration: StorageVersionMigration,
  old: StorageVersionMigration,
): FieldErrorList {
  const found = validateMigration(migration);
  for (const name of ['group', 'resource'] as const) {
    checkImmutable(migration.spec.resource[name], old.spec.resource[name], Path.of(name), found);
  }
  return found;
}

export function validateMigrationStatusUpdate(
  migration: StorageVersionMigration,
  old: StorageVersionMigration,
): FieldErrorList {
  const found: FieldErrorList = [];
  const { conditions = [], resourceVersion = '' } = migration.status;
  if (!/^\d*$/.test(resourceVersion)) {
    found.push(
      fieldErrors.invalid(VERSION, resourceVersion, `resource version is not well formed: ${resourceVersion}`),
    );
  }
  checkMetaConditions(conditions, CONDITIONS, found);
  if (old.status.resourceVersion) checkImmutable(resourceVersion, old.status.resourceVersion, VERSION, found);
  const refuse = (why: string) => found.push(fieldErrors.invalid(CONDITIONS, conditions, why));
  const succeeded = migrationIs(migration, 'Succeeded');
  const failed = migrationIs(migration, 'Failed');
  if (succeeded && failed) refuse('Both success and failed conditions cannot be true at the same time');
  if (!succeeded && migrationIs(old, 'Succeeded')) refuse('Success condition cannot be set to false once it is true');
  if (!failed && migrationIs(old, 'Failed')) refuse('Failed condition cannot be set to false once it is true');
  return found;
}
