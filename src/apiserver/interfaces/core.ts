import type { CustomResourceDefinition } from '../../api/apiextensions/v1.gen.ts';
import type { ApiError } from '../../api/errors.ts';
import type { KubeObject, Mutable } from '../../api/resource.ts';
import type { UserInfo } from '../../component-base/authentication/user.ts';
import type { ObjectSchema, ResourceData } from '../../schema/model.ts';
import type { AuditAnnotations, RequestObserver } from './audit-annotations.ts';
import type { Strategy } from './strategy.ts';
import type { VersionSchema } from './version-schema.ts';

/**
 * The API server below HTTP: what a request means, whoever asks and over whatever transport. The HTTP front
 * (http/) and the in-process client are its two callers. Every method authorizes, runs admission and answers with
 * ApiError for what a client must be told.
 */
export interface ApiCore {
  readonly resources: ResourceTable;
  get(context: RequestContext, target: Target, options: { resourceVersion?: string }): Promise<Stored>;
  list(context: RequestContext, target: Target, options: ListParameters): Promise<StoredList>;
  watch(context: RequestContext, target: Target, options: WatchParameters, sink: CoreWatchSink): Promise<CoreWatch>;
  create(context: RequestContext, target: Target, body: Body, options: WriteParameters): Promise<Stored>;
  update(
    context: RequestContext,
    target: Target,
    body: Body,
    options: WriteParameters,
  ): Promise<{ stored: Stored; created: boolean }>;
  patch(
    context: RequestContext,
    target: Target,
    patch: PatchBody,
    options: PatchParameters,
  ): Promise<{ stored: Stored; created: boolean }>;
  /** Whether an earlier release stored the object above the limits on values. The caller has authorized a write. */
  exceedsLimits(target: Target): Promise<boolean>;
  /** The object where it is still there (finalizers, grace), a Status where it is gone. */
  delete(context: RequestContext, target: Target, options: DeleteParameters): Promise<DeleteResult>;
  deleteCollection(
    context: RequestContext,
    target: Target,
    options: DeleteParameters,
    list: ListParameters,
  ): Promise<StoredList>;
  /**
   * Admission of a conversation (exec, attach, port-forward, proxy), which the caller has authorized. Resolves with
   * what is asked for as the plugins leave it.
   */
  admitConnect<T extends ConnectOptions>(context: RequestContext, target: Target, options: T): Promise<T>;
  close(): Promise<void>;
}

/** What a conversation is asked for with, a PodExecOptions for one: a kind without metadata. */
export interface ConnectOptions {
  readonly apiVersion: 'v1';
  readonly kind: string;
}

/** Everything known about a served resource; built-in ones come from the model, custom ones from their definition. */
export interface ServedResource {
  readonly group: string;
  readonly version: string;
  readonly data: ResourceData;
  readonly schema: ObjectSchema;
  readonly strategy: Strategy;
  /** Store prefix of all its objects, "/registry/pods/" (core) or "/registry/deployments/" as Kubernetes lays them out. */
  readonly prefix: string;
  /** Of custom resources: what else their definition says. */
  readonly custom?: CustomKind;
  /** Of add-ons' resources: the objects are not stored but made when they are asked for. */
  readonly virtual?: VirtualHandler;
}

export interface ResourceTable {
  /** Undefined where the server does not have it. */
  find(group: string, version: string, resource: string): ServedResource | undefined;
  all(): Iterable<ServedResource>;
  /** Changes whenever a resource comes or goes; keys cached discovery and OpenAPI. */
  readonly generation: number;
}

export interface Target {
  readonly resource: ServedResource;
  /** "" for cluster scope and for all namespaces. */
  readonly namespace: string;
  /** "" for collections. */
  readonly name: string;
  /** "" for the object itself. */
  readonly subresource: string;
}

export interface RequestContext {
  readonly user: UserInfo;
  readonly userAgent: string;
  /** Aborts when the client went away. */
  readonly signal?: AbortSignal;
  /** The URL's query, for virtual resources with parameters of their own. Absent in process. */
  readonly query?: URLSearchParams;
  /** Adds a Warning header to the answer. */
  warn(message: string): void;
  /** Takes what admission wants the audit event to say; absent where nobody keeps it. */
  readonly audit?: AuditAnnotations;
  /** Absent where nobody keeps audit events. */
  readonly observer?: RequestObserver;
}

/**
 * A resource or subresource that is not stored but computed: reviews, tokens, componentstatuses. What a handler does
 * not have is 405.
 */
export interface VirtualHandler {
  /** What is meant where a body leaves something out; runs when it is decoded. */
  readonly setDefaults?: (object: Mutable<KubeObject>) => void;
  create?(context: RequestContext, target: Target, object: KubeObject): Promise<object> | object;
  get?(context: RequestContext, target: Target): Promise<object> | object;
  list?(context: RequestContext, target: Target, parameters: ListParameters): Promise<readonly object[]>;
}

/**
 * An object as the store has it. The JSON bytes were made once, when it was written; `object` is parsed from them on
 * first use unless the writer's own copy is at hand. Both include metadata.resourceVersion.
 */
export interface Stored {
  readonly key: string;
  /** modRevision; for answers that were never stored (reviews, dry run) the revision the client is to see. */
  readonly revision: number;
  readonly json: Buffer;
  /** Deeply immutable. */
  readonly object: KubeObject;
}

export interface StoredList {
  readonly resource: ServedResource;
  readonly items: readonly Stored[];
  readonly resourceVersion: string;
  readonly continue?: string;
  readonly remainingItemCount?: number;
}

/** A request's body: bytes of JSON, as they came, or an object (in process, and what other encodings held). */
export type Body = { readonly bytes: Buffer; readonly mediaType: 'application/json' } | ValueBody;

/** A body that came as something else than JSON. */
export interface ValueBody {
  readonly object: object;
  /** What strict decoding has against the text: names given twice. */
  readonly repeated?: readonly string[];
}

export interface ListParameters {
  readonly labelSelector?: string;
  readonly fieldSelector?: string;
  readonly resourceVersion?: string;
  readonly resourceVersionMatch?: string;
  readonly limit?: number;
  readonly continue?: string;
  /** A reduced form of the objects with a permission of its own; see conversion/projections.ts. */
  readonly projection?: string;
}

export interface WatchParameters extends ListParameters {
  readonly allowWatchBookmarks?: boolean;
  readonly sendInitialEvents?: boolean;
  readonly timeoutSeconds?: number;
  /** Asked for by the deprecated path /api/v1/watch/..., where the options are those of a list. */
  readonly byPath?: true;
}

export type WatchEventType = 'ADDED' | 'MODIFIED' | 'DELETED' | 'BOOKMARK';

export interface CoreWatchSink {
  /** No event is delivered before the first `CoreWatch.resume`. */
  readonly startsPaused?: boolean;
  /**
   * `stored` is shared by all watchers of the event. A DELETED event carries the last state with the resourceVersion
   * of the deletion. For BOOKMARK `stored` has only metadata. `previous`: what a MODIFIED object was before, as it is
   * stored.
   */
  event(type: WatchEventType, stored: Stored, previous?: Stored): void;
  /** The watch is over; with an error the client gets it as an ERROR event. */
  end(error?: Error): void;
}

export interface CoreWatch {
  /** The number of events that wait for `resume`, where it is known. */
  readonly queued?: number;
  stop(): void;
  /**
   * A slow reader calls this to be sent nothing more until `resume`; events queue up to a bound, then the watch ends
   * (without an error, as in Kubernetes: the reader watches again from where it was).
   */
  pause(): void;
  resume(): void;
}

export interface WriteParameters {
  readonly dryRun?: readonly string[];
  readonly fieldManager?: string;
  readonly fieldValidation?: string;
}

export type PatchType = 'json' | 'merge' | 'strategic' | 'apply';
export interface PatchBody {
  readonly type: PatchType;
  /** The patch as a value: JSON, or for apply YAML, already parsed. */
  readonly value: unknown;
  /** Of JSON and merge patches, whose numbers reach the decoder as they were written. */
  readonly text?: string;
  /** What strict decoding has against the text: names given twice. */
  readonly repeated?: readonly string[];
  /** Why the patch cannot be read, in place of a value; told to who names an object that there is, or may be made. */
  readonly refusal?: ApiError;
}

export interface PatchParameters extends WriteParameters {
  readonly force?: boolean;
}

export interface DeleteParameters {
  readonly gracePeriodSeconds?: number;
  readonly preconditions?: { readonly uid?: string; readonly resourceVersion?: string };
  readonly orphanDependents?: boolean;
  readonly propagationPolicy?: string;
  readonly dryRun?: readonly string[];
}

export interface DeleteResult {
  readonly gone: boolean;
  /** Of what was removed, its last state. */
  readonly stored: Stored;
  /** `stored` is an empty object, and is the answer for every kind. */
  readonly blank?: true;
}

/** Where an object that scales keeps what its Scale shows. Paths are of field names. */
export interface ScalePaths {
  readonly replicas: readonly string[];
  readonly statusReplicas: readonly string[];
  /** Of a metav1.LabelSelector, a map of labels, or text that is a selector already; empty where there is none. */
  readonly selector: readonly string[];
}

/** What a served version of a custom resource has beyond what all resources have. */
export interface CustomKind {
  /** Of the definition: another one of the same name is another resource. */
  readonly uid: string;
  readonly version: string;
  /** What the resource was made of: equal forms of a definition make equal resources. */
  readonly form: string;
  /** The version in which objects are stored; served or not. */
  readonly storage: () => ServedResource;
  /** A version by its name, served or not. */
  readonly sibling: (version: string) => ServedResource | undefined;
  /** What the schema makes of objects. */
  readonly shape: VersionSchema;
  readonly conversion: Conversion;
  /** Told to whoever asks for this version in whatever way. */
  readonly warning: string | undefined;
  /** The definition is being deleted: nothing is created any more. */
  readonly terminating: boolean;
  readonly scale: ScalePaths | undefined;
  /** What field selectors may name, beyond name and namespace. */
  readonly selectable: ReadonlySet<string>;
  /** Objects of this revision and older may have been written under another form of the schema. */
  readonly since: number;
}

export type Conversion = NonNullable<CustomResourceDefinition['spec']['conversion']>;
