import type { VersionAndGates } from '../../../kube/api/feature-gates.ts';
import type { KubeObject, Mutable } from '../../../kube/api/machinery/resource.ts';
import type { UserInfo } from '../../../kube/component-base/authentication/user.ts';
import type { FieldError } from '../../../kube/schema/errors/field-error.ts';
import type { Steps } from '../../../lib/async/steps.ts';
import type { Minor } from '../../../lib/kubernetes-version.ts';
import type { AuthorizerAttributes } from './authorizer.ts';

type Found = readonly FieldError[] | Promise<readonly FieldError[]>;

/**
 * The kind-specific behaviour of a resource. Every hook is optional; the generic registry handles what all kinds share
 * (names, uid, resourceVersion, timestamps, deletion, generateName, metadata validation). Strategies are in
 * src/control-plane/apiserver/strategies/GROUP/KIND.ts and listed in src/control-plane/apiserver/strategies/index.ts.
 *
 * Objects passed to prepare hooks are private copies and may be changed; all others are frozen.
 */
export interface Strategy<T extends KubeObject = KubeObject> {
  /** Defaults that depend on other fields; constant ones are in the type model. Runs on every decode. */
  readonly setDefaults?: (object: Mutable<T>) => void;
  /** Resets fields that clients cannot set (status), and sets generation to 1 if the kind has one. */
  readonly prepareForCreate?: (object: Mutable<T>, context: StrategyContext) => void;
  /** Returns field errors, or a promise of them if validation yields to the event loop. */
  readonly validateCreate?: (object: T, context: StrategyContext) => Found;
  /** Restores fields that an update cannot change, and increments generation if the spec changed. */
  readonly prepareForUpdate?: (object: Mutable<T>, old: T, context: StrategyContext) => void;
  readonly validateUpdate?: (object: T, old: T, context: StrategyContext) => Found;
  /** Update hooks of subresources of the same kind: status, and a pod's ephemeralcontainers and resize. */
  readonly subresources?: Readonly<Record<string, SubresourceStrategy<T>>>;
  /** Warning headers (deprecated fields, risky values). */
  readonly warnings?: (object: T, old: T | undefined, minor?: Minor) => Warnings;
  /** PUT creates the object when it does not exist. */
  readonly allowCreateOnUpdate?: boolean;
  /** Allows PUT without a resourceVersion. Default: true, as for most kinds in Kubernetes. */
  readonly allowUnconditionalUpdate?: boolean;
  /** The deletion grace period, during which a pod's node stops it. Default: 0. */
  readonly graceSeconds?: (object: T, requested: number | undefined) => number;
  /** Fields that field selectors can name, beyond metadata.name and metadata.namespace. */
  readonly selectableFields?: (object: T) => Readonly<Record<string, string>>;
  /** The default propagationPolicy. Default: 'background'. */
  readonly defaultPropagation?: 'background' | 'orphan';
  /** Warning for a delete without a propagation policy. */
  readonly deletionWarning?: string;
  /** Annotations that represent fields of old versions. Metadata-only responses omit them. */
  readonly hiddenAnnotations?: readonly string[];
  /** Cells of the server-side table, one per column of the model. Default: name and creation time. */
  readonly tableCells?: (object: T, now: number) => readonly unknown[];
  /** Row order. Default: by name. */
  readonly tableOrder?: (a: T, b: T) => number;
  /** Table row conditions, such as a pod's Completed. */
  readonly rowConditions?: (object: T) => readonly TableRowCondition[] | undefined;
  /** Replaces hooks that get no context, from a version on. */
  readonly since?: { readonly [M in Minor]?: Pick<Strategy<T>, 'selectableFields' | 'setDefaults' | 'tableCells'> };
  /** Seconds after which the object expires (Events). */
  readonly ttlSeconds?: (object: T) => number | undefined;
}

export interface SubresourceStrategy<T extends KubeObject> {
  /**
   * Defaults for only this subresource's fields. If set, a patch that does not touch the spec reuses the stored, frozen
   * spec instead of decoding and comparing it, which speeds up frequent status patches.
   */
  readonly setDefaults?: (object: Mutable<T>) => void;
  /** Restores everything that this subresource cannot change. */
  readonly prepareForUpdate: (object: Mutable<T>, old: T, context: StrategyContext) => void;
  readonly validateUpdate?: (object: T, old: T, context: StrategyContext) => Found;
  readonly warnings?: (object: T, old: T, minor?: Minor) => readonly string[];
}

/** https://kubernetes.io/docs/reference/using-api/api-concepts/#receiving-resources-as-tables */
export interface TableRowCondition {
  readonly type: string;
  readonly status: string;
  readonly reason: string;
  readonly message: string;
}

export type ExtraAuthorization = Pick<AuthorizerAttributes, 'verb' | 'subresource' | 'namespace' | 'name'> &
  Partial<Omit<AuthorizerAttributes, 'user'>>;

export interface StrategyContext extends VersionAndGates {
  /** The group in the request, which may differ from the storage group. */
  readonly group: string;
  readonly user: UserInfo;
  /** create, update or patch. */
  readonly verb: string;
  /** Runs an additional authorization check. Returns the denial message, or undefined if it is allowed. */
  readonly refusal: (asked: ExtraAuthorization) => Promise<string | undefined>;
  /** Adds a Warning header to the response. */
  readonly warn: (text: string) => void;
  /** A namespace's labels from the cache; empty if it does not exist. */
  readonly namespaceLabels: (namespace: string) => Readonly<Record<string, string>>;
  /** Milliseconds since the epoch. */
  readonly now: number;
  /** During validation: the errors already found in the metadata. */
  readonly metadataProblems?: readonly FieldError[];
}

/** Warnings, or steps that produce them if that may take long. */
export type Warnings = readonly string[] | Steps<readonly string[]>;
