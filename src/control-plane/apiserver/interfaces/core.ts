import type { CustomResourceDefinition } from '../../../kube/api/apiextensions/v1.gen.ts';
import type { ApiError } from '../../../kube/api/machinery/errors.ts';
import type { KubeObject, Mutable } from '../../../kube/api/machinery/resource.ts';
import type { UserInfo } from '../../../kube/component-base/authentication/user.ts';
import type { Span } from '../../../kube/component-base/tracing/tracer.ts';
import type { ObjectSchema, ResourceData } from '../../../kube/schema/model.ts';
import type { Model } from '../../../kube/schema/resolve.ts';
import type { Claim } from '../../../lib/memory/memory-budget.ts';
import type { AuditAnnotations, RequestObserver } from './audit-annotations.ts';
import type { Strategy } from './strategy.ts';
import type { VersionSchema } from './version-schema.ts';

/**
 * The transport-independent API server, called by http/ and by the in-process client. Every method authorizes, runs
 * admission and throws ApiError for errors that the client should see.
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
  /** The size of the target's JSON in the watch cache, or 0. For estimating the memory that a write takes. */
  storedBytes(target: Target): number;
  /** Returns the object if it still exists (finalizers, grace period), otherwise a Status. */
  delete(context: RequestContext, target: Target, options: DeleteParameters): Promise<DeleteResult>;
  deleteCollection(
    context: RequestContext,
    target: Target,
    options: DeleteParameters,
    list: ListParameters,
  ): Promise<StoredList>;
  /**
   * Runs CONNECT admission (exec, attach, port-forward, proxy) for a request that the caller has authorized. Resolves
   * with the options after mutation.
   */
  admitConnect<T extends ConnectOptions>(context: RequestContext, target: Target, options: T): Promise<T>;
  close(): Promise<void>;
}

/** The part of the core that clients call. */
export type ClientCore = Omit<ApiCore, 'exceedsLimits' | 'storedBytes' | 'admitConnect' | 'close'>;

/** The options of a CONNECT request, such as PodExecOptions. They have no metadata. */
export interface ConnectOptions {
  readonly apiVersion: 'v1';
  readonly kind: string;
}

/** A served resource. Built-in ones come from the type model, custom ones from their CRD. */
export interface ServedResource {
  readonly group: string;
  readonly version: string;
  readonly data: ResourceData;
  readonly schema: ObjectSchema;
  readonly strategy: Strategy;
  /** Store key prefix in Kubernetes' layout: "/registry/pods/", "/registry/deployments/". */
  readonly prefix: string;
  /** Set for custom resources. */
  readonly custom?: CustomKind;
  /** Set for add-on resources that are computed on request instead of stored. */
  readonly virtual?: VirtualHandler;
}

export interface ResourceTable {
  /** The built-in types of the cluster's Kubernetes version, which is `model.minor`. */
  readonly model: Model;
  /** Undefined if the resource is not served. */
  find(group: string, version: string, resource: string): ServedResource | undefined;
  /** Whether any version is served. */
  has(group: string, resource: string): boolean;
  all(): Iterable<ServedResource>;
  /** Changes when a resource is added or removed. Invalidates cached discovery and OpenAPI. */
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
  /** Aborts when the client disconnects. */
  readonly signal?: AbortSignal;
  /** The request's part of the memory in flight. Absent in process. */
  readonly claim?: Claim;
  /** The URL's query, for virtual resources with parameters of their own. Absent in process. */
  readonly query?: URLSearchParams;
  /** Adds a Warning header to the response. */
  warn(message: string): void;
  /** Collects audit annotations from admission; absent if nothing records them. */
  readonly audit?: AuditAnnotations;
  /** Absent if the request is not audited. */
  readonly observer?: RequestObserver;
  /** Leaves waits for webhooks out of the latency SLI. Absent in process. */
  readonly timing?: { exclude<T>(wait: Promise<T>): Promise<T> };
  /** The parent of the spans of webhook calls. Absent in process, and without tracing. */
  readonly span?: Span;
}

/**
 * A resource or subresource that is computed instead of stored: reviews, tokens, componentstatuses. A missing method
 * gives 405.
 */
export interface VirtualHandler {
  /** Runs when a request body is decoded. */
  readonly setDefaults?: (object: Mutable<KubeObject>) => void;
  create?(context: RequestContext, target: Target, object: KubeObject): Promise<object> | object;
  get?(context: RequestContext, target: Target): Promise<object> | object;
  list?(context: RequestContext, target: Target, parameters: ListParameters): Promise<readonly object[]>;
}

/**
 * A stored object. `json` is serialized once; `object` is parsed from it on first use, unless the writer's copy is
 * available. Both include metadata.resourceVersion.
 */
export interface Stored {
  readonly key: string;
  /** The modRevision. For unstored results (reviews, dry runs), the revision to show the client. */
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
  readonly shardInfo?: { readonly selector: string };
}

/** A request body: raw JSON, or an object from the in-process client or another encoding. */
export type Body = { readonly bytes: Buffer; readonly mediaType: 'application/json' } | ValueBody;

/** A body that did not arrive as JSON. */
export interface ValueBody {
  readonly object: object;
  /** Duplicate fields, for strict decoding. */
  readonly repeated?: readonly string[];
}

export interface ListParameters {
  /** Set by the core. Counts the objects that a list at an old revision copies from the store. */
  readonly claim?: Claim | undefined;
  readonly labelSelector?: string;
  readonly fieldSelector?: string;
  readonly shardSelector?: string;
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
  /** Requested through the deprecated path /api/v1/watch/..., which takes list options. */
  readonly byPath?: true;
}

export type WatchEventType = 'ADDED' | 'MODIFIED' | 'DELETED' | 'BOOKMARK';

export interface CoreWatchSink {
  /** No event is delivered before the first `CoreWatch.resume`. */
  readonly startsPaused?: boolean;
  /**
   * `stored` is shared by all watchers. For DELETED it is the last state with the resourceVersion of the deletion; for
   * BOOKMARK it has only metadata. `previous` is a MODIFIED object's earlier state, in the storage version.
   */
  event(type: WatchEventType, stored: Stored, previous?: Stored): void;
  /** Ends the watch. An error is sent to the client as an ERROR event. */
  end(error?: Error): void;
}

export interface CoreWatch {
  /** The number of events that wait for `resume`, where it is known. */
  readonly queued?: number;
  /** Set for a watch that replays the store's history. Resolves when it has reached the present, or has ended. */
  readonly replayed?: Promise<void>;
  stop(): void;
  /**
   * Stops delivery until `resume`. Events are queued up to a limit; beyond it the watch ends without an error, as in
   * Kubernetes, and the client resumes from its last revision.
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
  /** The parsed patch: JSON, or YAML for apply. */
  readonly value: unknown;
  /** The raw text of a JSON or merge patch, so that the decoder sees numbers as they were written. */
  readonly text?: string;
  /** Duplicate fields, for strict decoding. */
  readonly repeated?: readonly string[];
  /** A parse error in place of a value. It is returned only if the object exists or may be created. */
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
  /** From 1.37: removes an object that cannot be decrypted or parsed, and no other. */
  readonly ignoreStoreReadErrorWithClusterBreakingPotential?: boolean;
}

export interface DeleteResult {
  readonly gone: boolean;
  /** The last state, if the object was removed. */
  readonly stored: Stored;
  /** The object could not be read, so `stored` is empty and the response is a Status. */
  readonly unread?: true;
  /** `stored` is an empty object, which is returned for every kind. */
  readonly blank?: true;
}

/** Field paths from which the scale subresource is built. */
export interface ScalePaths {
  readonly replicas: readonly string[];
  readonly statusReplicas: readonly string[];
  /** Path of a metav1.LabelSelector, a label map or a selector string; empty if there is none. */
  readonly selector: readonly string[];
}

/** Additional data of a served version of a custom resource. */
export interface CustomKind {
  /** The CRD's UID. A recreated CRD is a different resource. */
  readonly uid: string;
  readonly version: string;
  /** Fingerprint of the CRD: equal values give equal resources. */
  readonly form: string;
  /** The storage version, which need not be served. */
  readonly storage: () => ServedResource;
  /** Looks up another version, served or not. */
  readonly sibling: (version: string) => ServedResource | undefined;
  readonly shape: VersionSchema;
  readonly conversion: Conversion;
  /** Deprecation warning for all requests to this version. */
  readonly warning: string | undefined;
  /** The CRD is being deleted, so creates are rejected. */
  readonly terminating: boolean;
  readonly scale: ScalePaths | undefined;
  /** Selectable fields besides name and namespace. */
  readonly selectable: ReadonlySet<string>;
  /** Objects at this revision or older may have been written under another schema. */
  readonly since: number;
}

export type Conversion = NonNullable<CustomResourceDefinition['spec']['conversion']>;
