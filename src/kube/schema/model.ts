/**
 * The type model: one description of a type drives all generic code (decoding, defaulting, pruning, validation,
 * protobuf, patches, apply, OpenAPI). Built-in kinds are described in src/kube/api, and a CRD's schema is converted to the
 * same `Schema` nodes.
 *
 * There are two layers:
 * - `GroupVersionData` is the source form: a compact table with one line per field and types named by strings.
 * - `Schema` is the resolved form that code walks, built by `resolve.ts`.
 */
import type { Lifetime, Minor } from '../../lib/kubernetes-version.ts';

/** JSON's scalar types, and Kubernetes types with a custom JSON form. */
export type ScalarType =
  | 'string'
  | 'bool'
  | 'int32'
  | 'int64'
  | 'double'
  /** Base64 in JSON, raw in protobuf. */
  | 'bytes'
  /** resource.Quantity: "100m", "1Gi". Canonical form on output. */
  | 'Quantity'
  /** metav1.Time: RFC 3339, whole seconds, UTC. */
  | 'Time'
  /** metav1.MicroTime: RFC 3339 with six decimals. */
  | 'MicroTime'
  /** metav1.Duration: Go's duration syntax, "1h0m0s". */
  | 'Duration'
  /** intstr.IntOrString. */
  | 'IntOrString'
  /** runtime.RawExtension: any object; its own apiVersion and kind say what it is. */
  | 'RawExtension'
  /** metav1.FieldsV1: the set of fields of a managedFields entry. */
  | 'FieldsV1'
  /** apiextensions JSON: any JSON value. */
  | 'JSON'
  /** JSONSchemaProps unions: a schema or a simpler value in JSON, and a message with both in protobuf. */
  | 'JSONSchemaPropsOrArray'
  | 'JSONSchemaPropsOrBool'
  | 'JSONSchemaPropsOrStringArray';

export type ListType = 'atomic' | 'set' | 'map';
export type PatchStrategy = 'merge' | 'replace' | 'retainKeys' | 'merge,retainKeys';

/** One field of a type, as written in src/kube/api. */
export interface FieldData extends Lifetime {
  /** Protobuf tag (field number). */
  readonly tag: number;
  /** Exactly one of type, list and map is set. A type is a scalar, "Name" in this package, or "core/v1.Name". */
  readonly type?: string;
  /** Element type of a repeated field. */
  readonly list?: string;
  /** Value type of a string-keyed map. */
  readonly map?: string;
  /** Required in OpenAPI. */
  readonly required?: true;
  /**
   * A pointer in Go, so explicit zero values are kept; irrelevant for lists and maps. Without it, a zero value ("", 0,
   * false) is omitted from JSON, as by `omitempty`, and always written to protobuf.
   */
  readonly pointer?: true;
  /** Written to JSON even when absent from the input (Go has no `omitempty`, or a struct by value): "", 0, {}, null. */
  readonly always?: true;
  /** The protobuf message nests what JSON has inline (Go's embedded structs). */
  readonly inline?: true;
  readonly default?: string | number | boolean | Readonly<Record<string, never>>;
  readonly enum?: readonly string[];
  /** The first minor of each `enum` value that not all versions have. */
  readonly enumSince?: Readonly<Record<string, Minor>>;
  readonly listType?: ListType;
  /** Keys of a `listType: 'map'` list. */
  readonly keys?: readonly string[];
  /** A map or struct that server-side apply replaces whole. */
  readonly atomic?: true;
  /** Server-side apply merges it field by field although its type is atomic elsewhere. */
  readonly granular?: true;
  readonly patch?: PatchStrategy;
  readonly mergeKey?: string;
  readonly doc?: string;
  /** The feature gate without which writes drop the field. */
  readonly gate?: string;
  readonly before?: Before<FieldData>;
}

/** Attributes that differ in versions below a minor, such as `[[36, { required: true }]]`. Ascending; the first match applies. */
export type Before<T> = readonly (readonly [minor: Minor, attributes: Partial<T>])[];

/** Only kinds need a lifetime, and those of resources have their resource's. Other types are reached through fields. */
export interface TypeData extends Lifetime {
  /** Fields by JSON name, in the order in which Kubernetes writes them. */
  readonly fields: Readonly<Record<string, FieldData>>;
  /** Server-side apply treats a value of this type as one leaf. */
  readonly atomic?: true;
  readonly before?: Before<TypeData>;
  /** Discriminated unions, as OpenAPI names them. */
  readonly unions?: readonly { readonly discriminator?: string; readonly fields: Readonly<Record<string, string>> }[];
  readonly doc?: string;
}

export type Verb = 'create' | 'delete' | 'deletecollection' | 'get' | 'list' | 'patch' | 'update' | 'watch';

export interface SubresourceData extends Lifetime {
  readonly kind: string;
  /** Set if the kind is not in the parent's group-version: ["autoscaling", "v1"]. */
  readonly of?: readonly [group: string, version: string];
  readonly verbs: readonly Verb[];
}

/** A column of the server-side table. Priority 0 is always shown. */
export type ColumnData = readonly [name: string, type: string, format: string, priority: number, description?: string];

export interface ResourceData extends Lifetime {
  /** Plural name in paths. */
  readonly resource: string;
  readonly singular: string;
  readonly kind: string;
  /** Default: the kind plus "List". */
  readonly listKind?: string;
  readonly namespaced: boolean;
  readonly verbs: readonly Verb[];
  readonly shortNames?: readonly string[];
  readonly categories?: readonly string[];
  readonly subresources?: Readonly<Record<string, SubresourceData>>;
  readonly columns?: readonly ColumnData[];
  readonly before?: Before<ResourceData>;
}

/** A package of types, which is a group-version if it has resources. */
export interface GroupVersionData extends Lifetime {
  readonly group: string;
  readonly version: string;
  /** Name of the protobuf package, "k8s.io.api.core.v1". */
  readonly package: string;
  readonly types: Readonly<Record<string, TypeData>>;
  readonly resources: readonly ResourceData[];
  /** The resources are served only by an add-on. */
  readonly addOn?: true;
}

/* ---- the resolved form ---- */

/** A node of the resolved model. Nodes are shared and may be recursive; treat them as immutable. */
export type Schema = ScalarSchema | ListSchema | MapSchema | ObjectSchema;

export interface ScalarSchema {
  readonly node: 'scalar';
  readonly type: ScalarType;
  /** The schema that a JSONSchemaPropsOr... holds. */
  readonly of?: ObjectSchema;
}
export interface ListSchema {
  readonly node: 'list';
  readonly items: Schema;
  /** In protobuf the list is a message of its own, its elements field 1 (ExtraValue, Verbs). */
  readonly wrapped?: true;
}
export interface MapSchema {
  readonly node: 'map';
  readonly values: Schema;
}
export interface ObjectSchema {
  readonly node: 'object';
  /** "core/v1.PodSpec"; for custom resources the path within the definition. */
  readonly name: string;
  /** All JSON fields in output order, with inline structs flattened. */
  readonly fields: ReadonlyMap<string, Field>;
  readonly atomic: boolean;
  /** The type has apiVersion and kind. They come first in `fields`, and are absent from the protobuf message. */
  readonly kind?: boolean;
  /** Protobuf layout, sorted by tag; an inline message is one entry here. Absent for custom resources. */
  readonly proto?: readonly ProtoField[];
  /** Keep fields that the schema does not name (x-kubernetes-preserve-unknown-fields). */
  readonly preserveUnknown?: true;
  readonly unions?: TypeData['unions'];
  /** The Kubernetes version of the type's model. Absent for custom resources. */
  readonly minor?: Minor;
}
export interface Field {
  readonly name: string;
  readonly schema: Schema;
  readonly required: boolean;
  readonly pointer: boolean;
  readonly always: boolean;
  readonly default?: FieldData['default'];
  readonly enum?: readonly string[];
  readonly listType?: ListType;
  readonly keys?: readonly string[];
  readonly atomic: boolean;
  readonly granular?: true;
  readonly patch?: PatchStrategy;
  readonly mergeKey?: string;
  readonly doc?: string;
  readonly gate?: string;
}
export interface ProtoField {
  readonly tag: number;
  readonly field: Field;
  /** Set if the message is nested in protobuf but inline in JSON. `field` is then synthetic. */
  readonly inline: boolean;
}
