import type { Docs } from '../../../kube/api/docs/docs.ts';
import { groupVersions } from '../../../kube/api/groups.ts';
import type { Field, FieldData, ObjectSchema, ScalarType, Schema } from '../../../kube/schema/model.ts';
import { fileOf, type Model } from '../../../kube/schema/resolve.ts';
import { atOnce, type Steps } from '../../../lib/async/steps.ts';
import type { ServedResource } from '../interfaces/core.ts';
import { customDefinition, customName, selectable } from './custom.ts';
import { type GroupVersionKind, gvk, type Json, sortedByName } from './json.ts';
import { isRequired } from './required.ts';

const META = 'io.k8s.apimachinery.pkg.apis.meta.v1';

/** Fields that custom resources also have, but that CRDs do not describe. */
const ofEveryKind: ReadonlySet<string> = new Set(['apiVersion', 'kind', 'metadata']);

/** Descriptions of the well-known scalar types. */
const wellKnownDocs: Partial<Record<ScalarType, string>> = {
  Quantity: 'A number with an optional suffix: 100m is 0.1, 1k is 1000, 1Ki is 1024, 1.5Gi is 1536Mi.',
  Time: 'An RFC 3339 timestamp with second precision.',
  MicroTime: 'An RFC 3339 timestamp with microsecond precision.',
  Duration: 'A duration, such as 1h30m, 10s or 500ms.',
  IntOrString: 'An integer or a string.',
  RawExtension: 'An embedded object of any kind, identified by its apiVersion and kind.',
  FieldsV1:
    'A field set as a tree: "f:" names a field, "k:" a list item by its keys, "v:" a list item by its value, "." the node itself.',
  JSON: 'Any value.',
  JSONSchemaPropsOrArray: 'One schema, or a list of schemas.',
  JSONSchemaPropsOrBool: 'A schema, or a boolean that allows or forbids any value.',
  JSONSchemaPropsOrStringArray: 'A schema, or a list of property names.',
};

/** Scalar types that get their own definition: its name and schema. */
const wellKnown: Partial<Record<ScalarType, readonly [name: string, schema: Json]>> = {
  Quantity: ['io.k8s.apimachinery.pkg.api.resource.Quantity', { type: 'string' }],
  Time: [`${META}.Time`, { type: 'string', format: 'date-time' }],
  MicroTime: [`${META}.MicroTime`, { type: 'string', format: 'date-time' }],
  Duration: [`${META}.Duration`, { type: 'string' }],
  IntOrString: ['io.k8s.apimachinery.pkg.util.intstr.IntOrString', { type: 'string', format: 'int-or-string' }],
  RawExtension: ['io.k8s.apimachinery.pkg.runtime.RawExtension', { type: 'object' }],
  FieldsV1: [`${META}.FieldsV1`, { type: 'object' }],
  JSON: ['io.k8s.apiextensions-apiserver.pkg.apis.apiextensions.v1.JSON', {}],
  JSONSchemaPropsOrArray: ['io.k8s.apiextensions-apiserver.pkg.apis.apiextensions.v1.JSONSchemaPropsOrArray', {}],
  JSONSchemaPropsOrBool: ['io.k8s.apiextensions-apiserver.pkg.apis.apiextensions.v1.JSONSchemaPropsOrBool', {}],
  JSONSchemaPropsOrStringArray: [
    'io.k8s.apiextensions-apiserver.pkg.apis.apiextensions.v1.JSONSchemaPropsOrStringArray',
    {},
  ],
};

const plain: Partial<Record<ScalarType, Json>> = {
  string: { type: 'string' },
  bool: { type: 'boolean' },
  int32: { type: 'integer', format: 'int32' },
  int64: { type: 'integer', format: 'int64' },
  double: { type: 'number', format: 'double' },
  bytes: { type: 'string', format: 'byte' },
};

/** "k8s.io.api.core.v1" is "io.k8s.api.core.v1" in OpenAPI. */
const prefixes = new Map(
  groupVersions.map((gv) => {
    const [first, second, ...rest] = gv.package.split('.');
    return [fileOf(gv), [second, first, ...rest].join('.').replaceAll('_', '-')];
  }),
);

/** A type's definition name. Names of custom types are used as they are. */
export function definitionName(schema: ObjectSchema): string {
  const dot = schema.name.indexOf('.');
  const prefix = prefixes.get(schema.name.slice(0, dot));
  return prefix === undefined ? schema.name : `${prefix}${schema.name.slice(dot)}`;
}

/**
 * Collects a document's definitions. Requesting a reference adds its target and everything that it references.
 * https://kubernetes.io/docs/concepts/overview/kubernetes-api/#openapi-interface-definition
 */
export class Definitions {
  readonly version: 2 | 3;
  readonly model: Model;
  readonly #root: string;
  readonly #v3: boolean;
  readonly #done = new Map<string, Json>();
  readonly #kinds: (name: string) => readonly GroupVersionKind[];
  readonly #docs: Docs;

  constructor(version: 2 | 3, model: Model, docs: Docs, kinds: (name: string) => readonly GroupVersionKind[]) {
    this.model = model;
    this.#docs = docs;
    this.version = version;
    this.#v3 = version === 3;
    this.#root = this.#v3 ? '#/components/schemas/' : '#/definitions/';
    this.#kinds = kinds;
  }

  reference(schema: ObjectSchema): Json {
    const name = definitionName(schema);
    if (!this.#done.has(name)) {
      // Registered before its fields, because types can be recursive.
      const definition: Json = {};
      this.#done.set(name, definition);
      Object.assign(definition, this.object(schema, this.#kinds(name)));
    }
    return { $ref: this.#root + name };
  }

  /** Adds a definition that is not in the type model. */
  named(name: string, schema: Json): Json {
    if (!this.#done.has(name)) this.#done.set(name, schema);
    return { $ref: this.#root + name };
  }

  /** A reference to a custom kind. */
  custom(resource: ServedResource): Json {
    atOnce(this.prepare(resource));
    return { $ref: this.#root + customName(resource) };
  }

  /** Converts the schema of a custom kind, which may be large, ahead of its use. */
  *prepare(resource: ServedResource): Steps<void> {
    if (!resource.custom || this.#done.has(customName(resource))) return;
    this.reference(this.model.type('meta/v1.ObjectMeta'));
    this.#done.set(customName(resource), yield* customDefinition(this.version, resource));
  }

  /** The list kind of a custom resource. */
  customList(resource: ServedResource): Json {
    const { group, version, data } = resource;
    const kind = data.listKind ?? `${data.kind}List`;
    const name = customName({ ...resource, data: { ...data, kind } });
    const items = this.custom(resource);
    const meta = this.reference(this.model.type('meta/v1.ListMeta'));
    return this.named(name, {
      type: 'object',
      required: ['items'],
      properties: {
        apiVersion: { type: 'string' },
        items: { type: 'array', items },
        kind: { type: 'string' },
        metadata: this.#v3 ? { allOf: [meta] } : meta,
      },
      'x-kubernetes-group-version-kind': [gvk(group, version, kind)],
      ...selectable(resource),
    });
  }

  /** Sorted by name. */
  all(): Json {
    return sortedByName(this.#done);
  }

  object(schema: ObjectSchema, kinds: readonly GroupVersionKind[]): Json {
    const required = [...schema.fields.values()].filter((field) => isRequired(schema, field)).map(({ name }) => name);
    const properties = [...schema.fields.values()].map((field) => [field.name, this.#property(schema, field)] as const);
    const description = this.#docs.type(schema.name);
    return {
      ...(description !== undefined && { description }),
      type: 'object',
      ...(required.length > 0 && { required }),
      ...(properties.length > 0 && { properties: sortedByName(properties) }),
      ...(kinds.length > 0 && { 'x-kubernetes-group-version-kind': kinds }),
      ...(schema.atomic && { 'x-kubernetes-map-type': 'atomic' }),
      ...(schema.unions && { 'x-kubernetes-unions': schema.unions.map(union) }),
      ...(schema.preserveUnknown && { 'x-kubernetes-preserve-unknown-fields': true }),
    };
  }

  #property(owner: ObjectSchema, field: Field): Json {
    const bare = this.#schema(field.schema);
    // On a list or map, the enum applies to the elements.
    const inner = bare.items ? 'items' : bare.additionalProperties ? 'additionalProperties' : undefined;
    const schema =
      field.enum && inner ? { ...bare, [inner]: { ...Object(bare[inner]), enum: [...field.enum].sort() } } : bare;
    // The descriptions of custom fields come from the CRD.
    const ours = owner.proto || (owner.kind && ofEveryKind.has(field.name));
    const description = field.doc ?? (ours ? this.#docs.field(owner.name, field.name) : undefined);
    const keywords: Json = {
      ...(description !== undefined && { description }),
      // v2 omits defaults, because old clients filled them in themselves.
      ...(this.#v3 && defaultOf(field)),
    };
    const rest: Json = {
      ...(field.enum && !inner && { enum: [...field.enum].sort() }),
      ...(field.keys && { 'x-kubernetes-list-map-keys': field.keys }),
      ...(field.listType && { 'x-kubernetes-list-type': field.listType }),
      ...(field.atomic && field.schema.node !== 'list' && { 'x-kubernetes-map-type': 'atomic' }),
      ...(field.granular && { 'x-kubernetes-map-type': 'granular' }),
      ...(field.mergeKey && { 'x-kubernetes-patch-merge-key': field.mergeKey }),
      ...(field.patch && { 'x-kubernetes-patch-strategy': field.patch }),
    };
    // OpenAPI 3.0 ignores the siblings of a $ref.
    if (this.#v3 && '$ref' in schema && (Object.keys(keywords).length > 0 || Object.keys(rest).length > 0))
      return { ...keywords, allOf: [schema], ...rest };
    return { ...keywords, ...schema, ...rest };
  }

  /** An element of a list or map. In Go it is not a pointer, so its default is the zero value. */
  #element(schema: Schema): Json {
    const bare = this.#schema(schema);
    if (!this.#v3) return bare;
    const zero = zeroOf(schema);
    if (zero === undefined) return bare;
    return '$ref' in bare ? { default: zero, allOf: [bare] } : { default: zero, ...bare };
  }

  #schema(schema: Schema): Json {
    switch (schema.node) {
      case 'object':
        return this.reference(schema);
      case 'list':
        return { type: 'array', items: this.#element(schema.items) };
      case 'map':
        return { type: 'object', additionalProperties: this.#element(schema.values) };
      case 'scalar': {
        const known = wellKnown[schema.type];
        if (!known) return { ...plain[schema.type] };
        const form = this.#v3 ? (v3Forms[schema.type] ?? known[1]) : known[1];
        return this.named(known[0], { description: wellKnownDocs[schema.type], ...form });
      }
    }
  }
}

/** Go's zero value for a non-pointer type. */
function zeroOf(schema: Schema): FieldData['default'] {
  if (schema.node === 'object') return {};
  if (schema.node !== 'scalar') return undefined;
  switch (schema.type) {
    case 'string':
      return '';
    case 'bool':
      return false;
    case 'int32':
    case 'int64':
    case 'double':
      return 0;
    default:
      return undefined;
  }
}

function defaultOf({ default: given, pointer, always, schema }: Field): Json | undefined {
  if (given !== undefined) return { default: given };
  if (pointer || !always) return undefined;
  const zero = zeroOf(schema);
  return zero === undefined ? undefined : { default: zero };
}

/** Union types, which only v3 can express. */
const v3Forms: Partial<Record<ScalarType, Json>> = {
  IntOrString: { format: 'int-or-string', oneOf: [{ type: 'integer' }, { type: 'string' }] },
  Quantity: { oneOf: [{ type: 'string' }, { type: 'number' }] },
};

function union({ discriminator, fields }: { discriminator?: string; fields: Readonly<Record<string, string>> }): Json {
  return { ...(discriminator !== undefined && { discriminator }), 'fields-to-discriminateBy': fields };
}
