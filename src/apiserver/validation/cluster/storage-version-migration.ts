import { migrationIs } from '../../../api/helpers/storage-version-migrations.ts';
import type { StorageVersionMigration } from '../../../api/storagemigration/v1beta1.gen.ts';
import { IMMUTABLE, immutable, invalidIf, required } from '../../../api/validation/constraints.ts';
import {
  at,
  define,
  orElse,
  orEmpty,
  type Rule,
  type Update,
  updateValidator,
  validator,
} from '../../../api/validation/rules.ts';
import { Path } from '../../../schema/errors/field-error.ts';
import { conditions } from '../shared/conditions.ts';

const migration = define<StorageVersionMigration>(() => ({
  spec: { resource: { resource: required([], 'resource is required') } },
}));

export const validateMigration = validator<StorageVersionMigration>(() => migration);
export const validateMigrationUpdate = updateValidator<StorageVersionMigration>(() => [
  migration,
  {
    spec: {
      resource: at(Path.root, {
        group: immutable(({ old }) => old.spec.resource.group),
        resource: immutable(({ old }) => old.spec.resource.resource),
      }),
    },
  },
]);

const final = (type: 'Succeeded' | 'Failed', name: string): Rule<unknown, Update<StorageVersionMigration>> =>
  invalidIf(
    (_conditions, _, { object, old }) => migrationIs(old, type) && !migrationIs(object, type),
    `${name} condition cannot be set to false once it is true`,
  );

export const validateMigrationStatusUpdate = updateValidator<StorageVersionMigration>(() => ({
  status: [
    {
      resourceVersion: invalidIf(
        (version) => /\D/.test(version),
        (version) => `resource version is not well formed: ${version}`,
      ),
      conditions,
    },
    {
      resourceVersion: orEmpty(
        invalidIf((version, _, { old }) => version !== (old.status.resourceVersion || version), IMMUTABLE),
      ),
      conditions: orElse(
        [],
        invalidIf(
          (_conditions, _, { object }) => migrationIs(object, 'Succeeded') && migrationIs(object, 'Failed'),
          'Both success and failed conditions cannot be true at the same time',
        ),
        final('Succeeded', 'Success'),
        final('Failed', 'Failed'),
      ),
    },
  ],
}));
