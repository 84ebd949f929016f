import {
  type ApiCore,
  type Body,
  type DeleteParameters,
  groupResourceOf,
  type ListParameters,
  type RequestContext,
  type Stored,
  type StoredList,
  type Target,
  type WriteParameters,
} from '../../../control-plane/apiserver/exports.ts';
import type { Store } from '../../../control-plane/store/store.ts';
import { errors, unlessNotFound } from '../../../kube/api/machinery/errors.ts';
import { groupResourceName } from '../../../kube/api/machinery/resource.ts';
import { loopbackUser } from '../../../kube/component-base/authentication/user.ts';
import { deepEqual } from '../../../kube/schema/json/equal.ts';
import { isJsonObject } from '../../../kube/schema/json/json.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import { jsonParse } from '../../../lib/json-parse.ts';
import type { Audience } from './audience.ts';
import { FaultyWatch } from './faulty-watch.ts';
import type { RecentRevisions } from './recent-revisions.ts';
import type { FaultSchedule } from './schedule.ts';
import type { FaultKind } from './settings.ts';

/** The longest delay of a watch, and the greatest age of a stale read. */
const MAX_LAG_MS = 500;

export interface Fault {
  readonly fault: FaultKind;
  readonly verb: string;
  readonly resource: string;
  readonly subresource?: string;
  readonly namespace?: string;
  readonly name?: string;
  readonly userAgent: string;
}

export interface FaultyCoreOptions {
  readonly core: ApiCore;
  readonly store: Store;
  readonly clock: Clock;
  readonly schedule: Pick<FaultSchedule, 'draw'>;
  readonly audience: Audience;
  readonly revisions: RecentRevisions;
  report(fault: Fault, detail: string): void;
}

interface Call {
  readonly verb: string;
  readonly context: RequestContext;
  readonly target: Target;
}

interface Write<R> extends Call {
  readonly options: WriteParameters | DeleteParameters;
  /** Of the request body. */
  readonly metadata?: Readonly<Record<string, unknown>>;
  /** The resourceVersion that the object must have. */
  readonly precondition?: unknown;
  run(context: RequestContext, dryRun?: Pick<WriteParameters, 'dryRun'>): Promise<R>;
}

const asServer: RequestContext = { user: loopbackUser, userAgent: 'kube-apiserver', warn() {} };
const resourceOf = ({ resource }: Target): string => groupResourceName(groupResourceOf(resource));

/** Adds the faults that Kubernetes' API allows for a request, and no others. */
export function faultyCore(options: FaultyCoreOptions): ApiCore {
  const { core, store, clock, schedule, audience, revisions } = options;
  const watched = new Set<string>();
  const draw = (kind: FaultKind, target: Target) => schedule.draw(kind, resourceOf(target));

  function report(fault: FaultKind, { verb, context, target }: Call, detail: string, about?: Stored): void {
    const { namespace, name } = about?.object.metadata ?? target;
    const where = { subresource: target.subresource || undefined, namespace: namespace || undefined, name };
    options.report({ fault, verb, resource: resourceOf(target), ...where, userAgent: context.userAgent }, detail);
  }

  async function write<R extends { readonly stored?: Stored }>(request: Write<R>): Promise<R> {
    const { context, target } = request;
    if (request.options.dryRun?.length || !audience.writes(context, request.metadata)) return request.run(context);
    if (request.precondition && draw('conflict', target)) await writeConcurrently(request);
    const result = await request.run(context);
    // Reviews and tokens are not stored.
    if (result.stored?.key === '' || !draw('lost-response', target)) return result;
    report('lost-response', request, 'the write was committed, and answered with status 500', result.stored);
    throw errors.unknown('etcdserver: request timed out');
  }

  /**
   * Stores the object again unchanged, as a storage version migration does, so that the request really conflicts.
   * A made-up Conflict would break a correct controller that waits for the other writer's watch event.
   */
  async function writeConcurrently(request: Write<{ readonly stored?: Stored }>): Promise<void> {
    const { context, target, verb } = request;
    const current = await core.get(asServer, { ...target, subresource: '' }, {}).catch(unlessNotFound);
    // An Event would lose its time to live.
    if (String(current?.revision) !== request.precondition || target.resource.data.resource === 'events') return;
    // If the write would fail or change nothing, a new resourceVersion would make only the suite's writes conflict.
    const quiet = { user: context.user, userAgent: context.userAgent, warn() {} };
    const trial = await request.run(quiet, { dryRun: ['All'] }).catch(() => undefined);
    const before =
      target.subresource === 'scale' ? await core.get(asServer, target, {}).catch(unlessNotFound) : current;
    if (!current || !trial || (verb !== 'delete' && deepEqual(trial.stored?.object, before?.object))) return;
    const { key, revision } = current;
    const value = (await store.get(key))?.value;
    const result = value && (await store.txn([{ type: 'put', key, value, expect: revision }]));
    if (result?.ok)
      report('conflict', request, `another writer moved resourceVersion ${revision} to ${result.revision}`);
  }

  /** What a watch cache that lags would list; undefined for no fault. */
  async function lagging({ target }: Call, parameters: ListParameters): Promise<StoredList | undefined> {
    const strength = draw('stale-read', target);
    const past = strength && revisions.before(strength * MAX_LAG_MS);
    if (!past) return undefined;
    const resourceVersion = String(Math.max(past, Number(parameters.resourceVersion)));
    const list = await core.list(asServer, target, {
      ...parameters,
      limit: 0,
      resourceVersion,
      resourceVersionMatch: 'Exact',
    });
    // A computed resource has no past.
    return list.resourceVersion === '' ? undefined : list;
  }

  return {
    resources: core.resources,
    storedBytes: (target) => core.storedBytes(target),
    exceedsLimits: (target) => core.exceedsLimits(target),
    admitConnect: (context, target, connect) => core.admitConnect(context, target, connect),
    close: () => core.close(),

    async get(context, target, parameters) {
      const call = { verb: 'get', context, target };
      if (!parameters.resourceVersion && watched.has(resourceOf(target))) audience.sawDirectRead();
      const fresh = core.get(context, target, parameters);
      if (!parameters.resourceVersion || target.subresource !== '' || !audience.reads(context)) return fresh;
      const current = await fresh.catch(unlessNotFound);
      const stale = await lagging(call, parameters);
      const [old] = stale?.items ?? [];
      if (!stale || old?.revision === current?.revision) return fresh;
      report('stale-read', call, `answered as of resourceVersion ${stale.resourceVersion}`);
      if (!old) throw errors.notFound(groupResourceOf(target.resource), target.name);
      return old;
    },

    async list(context, target, parameters) {
      const call = { verb: 'list', context, target };
      const fresh = await core.list(context, target, parameters);
      if (!allowsStale(parameters) || !audience.reads(context)) return fresh;
      const stale = await lagging(call, parameters);
      const isStale = stale !== undefined && !deepEqual(revisionsOf(stale), revisionsOf(fresh));
      if (isStale) report('stale-read', call, `answered as of resourceVersion ${stale.resourceVersion}`);
      const list = isStale ? stale : fresh;
      return { ...list, items: list.items.map(audience.cached) };
    },

    async watch(context, target, parameters, sink) {
      if (!audience.watches(context, parameters)) return core.watch(context, target, parameters, sink);
      const call = { verb: 'watch', context, target };
      const faulty = new FaultyWatch(sink, {
        clock,
        view: audience.cached,
        fault(type, stored) {
          const event = `the ${type} event of resourceVersion ${stored.revision}`;
          if (draw('expired-watch', target)) {
            report('expired-watch', call, `ended with status 410 in place of ${event}`, stored);
            return 'expire';
          }
          const ms = Math.ceil((draw('delayed-watch', target) ?? 0) * MAX_LAG_MS);
          if (ms > 0) report('delayed-watch', call, `paused for ${ms} ms before ${event}`, stored);
          return ms || undefined;
        },
      });
      watched.add(resourceOf(target));
      return faulty.attach(await core.watch(context, target, parameters, faulty));
    },

    async create(context, target, body, options) {
      const run = async () => ({ stored: await core.create(context, target, body, options) });
      return (await write({ verb: 'create', context, target, options, metadata: metadataOfBody(body), run })).stored;
    },

    update(context, target, body, options) {
      const metadata = metadataOfBody(body);
      const request = { verb: 'update', context, target, options, metadata, precondition: metadata?.resourceVersion };
      return write({ ...request, run: (as, dryRun) => core.update(as, target, body, { ...options, ...dryRun }) });
    },

    patch(context, target, patch, options) {
      const metadata = metadataOf(patch.value);
      const request = { verb: 'patch', context, target, options, metadata, precondition: metadata?.resourceVersion };
      return write({ ...request, run: (as, dryRun) => core.patch(as, target, patch, { ...options, ...dryRun }) });
    },

    delete(context, target, options) {
      const request = {
        verb: 'delete',
        context,
        target,
        options,
        precondition: options.preconditions?.resourceVersion,
      };
      return write({ ...request, run: (as, dryRun) => core.delete(as, target, { ...options, ...dryRun }) });
    },

    async deleteCollection(context, target, options, selection) {
      const run = async () => ({
        stored: undefined,
        list: await core.deleteCollection(context, target, options, selection),
      });
      return (await write({ verb: 'deletecollection', context, target, options, run })).list;
    },
  };
}

/**
 * Whether a list asks for "Any" or "Not older than", in one page.
 * https://kubernetes.io/docs/reference/using-api/api-concepts/#semantics-for-get-and-list
 */
function allowsStale({ resourceVersion, resourceVersionMatch, limit, continue: token }: ListParameters): boolean {
  if (!resourceVersion || token || resourceVersionMatch === 'Exact') return false;
  return resourceVersion === '0' || !limit;
}

const revisionsOf = ({ items }: StoredList): number[] => items.map(({ revision }) => revision);

const metadataOf = (object: unknown) =>
  isJsonObject(object) && isJsonObject(object.metadata) ? object.metadata : undefined;

function metadataOfBody(body: Body) {
  try {
    return metadataOf('object' in body ? body.object : jsonParse(body.bytes.toString()));
  } catch {
    // The core reports invalid JSON.
    return undefined;
  }
}
