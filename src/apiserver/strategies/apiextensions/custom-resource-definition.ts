import type { CustomResourceDefinition } from '../../../api/apiextensions/v1.gen.ts';
import { toJsonSchema } from '../../../api/crd/structural.ts';
import type { Mutable } from '../../../api/machinery/resource.ts';
import { deepEqual } from '../../../schema/json/equal.ts';
import { countValues } from '../../../schema/json/json-limits.ts';
import { quote } from '../../../schema/messages/quote.ts';
import { atOnce, paced, turns } from '../../../utils/async/turns.ts';
import { anySchema } from '../../custom/schema/any-schema.ts';
import { knownFormat } from '../../custom/schema/formats.ts';
import {
  validateCustomResourceDefinitionStatus,
  validatingDefinition,
} from '../../validation/crd/custom-resource-definition.ts';
import { define } from '../shared/define.ts';
import { updateSpec, updateStatus } from '../shared/spec-and-status.ts';

/** Adds the storage version to status.storedVersions. Earlier ones stay until they are migrated. */
function markStored({ spec, status }: Mutable<CustomResourceDefinition>): void {
  const stored = status.storedVersions ?? [];
  const current = (spec.versions ?? []).find(({ storage }) => storage)?.name;
  if (current !== undefined && !stored.includes(current)) status.storedVersions = [...stored, current];
}

/** The unrecognised formats in the schemas, in order. */
function unknownFormats({ spec }: CustomResourceDefinition): string[] {
  const versions = spec.versions ?? [];
  const [first] = versions;
  const shared = versions.every(({ schema }) => deepEqual(schema, first?.schema));
  const found: string[] = [];
  for (const { schema } of shared ? versions.slice(0, 1) : versions) {
    if (!schema?.openAPIV3Schema) continue;
    anySchema(toJsonSchema(schema.openAPIV3Schema), ({ format = '', type = '' }) => {
      if (format !== '' && knownFormat({ format, type }) === '') found.push(format);
      return false;
    });
  }
  return found;
}

const SMALL_VALUES = 200;
/** From this many values, comparing and counting them has already used up the time slice. */
const LARGE_VALUES = 20_000;

function validate(definition: CustomResourceDefinition, old?: CustomResourceDefinition) {
  const values = countValues(definition.spec);
  const steps = validatingDefinition(definition, old);
  if (values < SMALL_VALUES) return atOnce(steps);
  return values < LARGE_VALUES ? paced(steps) : turns.take().then(() => paced(steps));
}

/** https://kubernetes.io/docs/concepts/extend-kubernetes/api-extension/custom-resources/ */
export const customResourceDefinition = define<CustomResourceDefinition>({
  allowUnconditionalUpdate: false,
  setDefaults: (definition) => {
    const { spec, status } = definition;
    if (!status.storedVersions?.length) markStored(definition);
    const { names } = spec;
    if (names.kind) {
      if (!names.singular) names.singular = names.kind.toLowerCase();
      if (!names.listKind) names.listKind = `${names.kind}List`;
    }
    spec.conversion ??= { strategy: 'None' };
    const service = spec.conversion.webhook?.clientConfig?.service;
    if (service) service.port ??= 443;
  },
  prepareForCreate: (definition) => {
    definition.metadata.generation = 1;
    // These fields serialize as null when empty.
    const none = null as unknown as [];
    definition.status = { conditions: none, acceptedNames: { plural: '', kind: '' }, storedVersions: none };
    markStored(definition);
  },
  validateCreate: (definition) => validate(definition),
  prepareForUpdate: (definition, old) => {
    updateSpec<CustomResourceDefinition>(definition, old);
    definition.status = { ...definition.status };
    markStored(definition);
  },
  validateUpdate: validate,
  warnings: (definition, old) => {
    const formats = unknownFormats(definition);
    const before = new Set(old && formats.length > 0 ? unknownFormats(old) : []);
    return formats.filter((format) => !before.has(format)).map((format) => `unrecognized format ${quote(format)}`);
  },
  subresources: {
    status: {
      // Status updates may change metadata, so that the finalizer can be removed once all objects are deleted.
      prepareForUpdate: updateStatus<CustomResourceDefinition>,
      validateUpdate: validateCustomResourceDefinitionStatus,
    },
  },
});
