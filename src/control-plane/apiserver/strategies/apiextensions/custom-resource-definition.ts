import type { CustomResourceDefinition } from '../../../../kube/api/apiextensions/v1.gen.ts';
import { toJsonSchema } from '../../../../kube/api/crd/structural.ts';
import type { VersionAndGates } from '../../../../kube/api/feature-gates.ts';
import { findCondition } from '../../../../kube/api/machinery/conditions.ts';
import type { Mutable } from '../../../../kube/api/machinery/resource.ts';
import { deepEqual } from '../../../../kube/schema/json/equal.ts';
import { isJsonObject } from '../../../../kube/schema/json/json.ts';
import { countValues } from '../../../../kube/schema/json/json-limits.ts';
import { quote } from '../../../../kube/schema/messages/quote.ts';
import { atOnce } from '../../../../lib/async/steps.ts';
import { runSteps, timeSlices } from '../../../../lib/async/time-slices.ts';
import { baselineMinor, type Minor } from '../../../../lib/kubernetes-version.ts';
import { anySchema } from '../../custom/schema/any-schema.ts';
import { knownFormat } from '../../custom/schema/formats.ts';
import {
  validateCustomResourceDefinitionStatus,
  validateDefinitionInSteps,
} from '../../validation/crd/custom-resource-definition.ts';
import { define } from '../shared/define.ts';
import { updateSpec, updateStatus } from '../shared/spec-and-status.ts';

/** Adds the storage version to status.storedVersions. Earlier ones stay until they are migrated. */
function markStored({ spec, status }: Mutable<CustomResourceDefinition>): void {
  const stored = status.storedVersions ?? [];
  const current = (spec.versions ?? []).find(({ storage }) => storage)?.name;
  if (current !== undefined && !stored.includes(current)) status.storedVersions = [...stored, current];
}

/** Unrecognised formats in order, then sets with non-scalar items. */
function schemaWarnings({ spec }: CustomResourceDefinition, minor: Minor): string[] {
  const versions = spec.versions ?? [];
  const [first] = versions;
  const shared = versions.every(({ schema }) => deepEqual(schema, first?.schema));
  const found: string[] = [];
  const setItems = new Set<unknown>();
  for (const { schema } of shared ? versions.slice(0, 1) : versions) {
    if (!schema?.openAPIV3Schema) continue;
    anySchema(
      toJsonSchema(schema.openAPIV3Schema),
      ({ format = '', type = '', items, 'x-kubernetes-list-type': listType }) => {
        const isChecked = minor >= 36 || type === 'string';
        if (isChecked && format !== '' && knownFormat({ format, type }) === '')
          found.push(`unrecognized format ${quote(format)}`);
        if (minor >= 37 && listType === 'set' && isJsonObject(items)) setItems.add(items.type);
        return false;
      },
    );
  }
  for (const type of ['array', 'object'].filter((one) => setItems.has(one))) {
    found.push(
      `x-kubernetes-list-type: set for items of type "${type}" is not supported by server-side apply or CEL validation rules`,
    );
  }
  return found;
}

function tableCells({ metadata, spec, status }: CustomResourceDefinition): readonly unknown[] {
  const served = (spec.versions ?? []).filter((version) => version.served);
  return [
    metadata.name,
    spec.scope,
    served
      .map(({ name, storage }) => (storage ? `${name}(storage)` : name))
      .sort()
      .join(),
    metadata.creationTimestamp,
    spec.group,
    spec.names.kind,
    spec.names.shortNames?.join(),
    findCondition(status.conditions, 'Established')?.status === 'True',
  ];
}

const SMALL_VALUES = 200;
/** From this many values, comparing and counting them has already used up the time slice. */
const LARGE_VALUES = 20_000;

function validate(
  definition: CustomResourceDefinition,
  old: CustomResourceDefinition | undefined,
  { minor }: VersionAndGates,
) {
  const values = countValues(definition.spec);
  const steps = validateDefinitionInSteps(definition, old, minor);
  if (values < SMALL_VALUES) return atOnce(steps);
  return values < LARGE_VALUES ? runSteps(steps) : timeSlices.request.next().then(() => runSteps(steps));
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
  validateCreate: (definition, context) => validate(definition, undefined, context),
  prepareForUpdate: (definition, old) => {
    updateSpec<CustomResourceDefinition>(definition, old);
    definition.status = { ...definition.status };
    markStored(definition);
  },
  validateUpdate: validate,
  warnings: (definition, old, minor = baselineMinor) => {
    const found = schemaWarnings(definition, minor);
    const before = new Set(old && found.length > 0 ? schemaWarnings(old, minor) : []);
    return found.filter((warning) => !before.has(warning));
  },
  since: { 37: { tableCells } },
  subresources: {
    status: {
      // Status updates may change metadata, so that the finalizer can be removed once all objects are deleted.
      prepareForUpdate: updateStatus<CustomResourceDefinition>,
      validateUpdate: validateCustomResourceDefinitionStatus,
    },
  },
});
