import { ApiError, errors } from '../../../kube/api/machinery/errors.ts';
import type { Status } from '../../../kube/api/meta/v1.gen.ts';
import type { MemberPodsSlot } from '../../../kube/component-base/member-pods.ts';
import { quote } from '../../../kube/schema/messages/quote.ts';
import { Entry } from '../cache/entry.ts';
import { checkSelection } from '../cache/field-labels.ts';
import { tableResource } from '../custom/scale-table.ts';
import { PARSED_FACTOR } from '../in-flight/costs.ts';
import type { Authorizer } from '../interfaces/authorizer.ts';
import type {
  DeleteParameters,
  ServedResource,
  Stored,
  StoredList,
  Target,
  WriteParameters,
} from '../interfaces/core.ts';
import { pathSegment } from '../metadata/names.ts';
import { LARGE_BYTES } from '../registry/object-size.ts';
import { validateWriteOptions } from '../registry/options.ts';
import { isStream, noStreams, type Selectors } from '../registry/targets.ts';
import { returnsDeleted } from '../resources/returns-deleted.ts';
import { customRoute } from './custom-route.ts';
import {
  type BodyLimit,
  type ObjectReading,
  patchType,
  readDeleteOptions,
  readObject,
  readPatch,
  readReplacement,
} from './encoding/bodies.ts';
import { isCustom, isRendered, listBody, partialMetadata, renderedParts } from './encoding/encode.ts';
import { COMPRESS_FROM } from './encoding/gzip.ts';
import { documentParts, listDocument } from './encoding/list-document.ts';
import {
  checkRouteAccepts,
  checkTransform,
  negotiate,
  plainJson,
  type Representation,
  untransformed,
  wantsPretty,
  withPretty,
} from './encoding/negotiate.ts';
import { encodeObject, encodeStatus, protobufListParts } from './encoding/protobuf.ts';
import { includeObject, objectTable, tableDocument } from './encoding/table.ts';
import { explainFailedWrite, getWithMembers, listWithMembers, memberPodsFor } from './member-pods.ts';
import { deleteOptionsOfQuery, getOptions, listOptions, patchOptions, watchOptions, writeOptions } from './options.ts';
import { authorize } from './request/authorize.ts';
import { countList } from './request/count-list.ts';
import type { Request } from './request/request.ts';
import { acceptsGzip, commonHeaders, respondGzip, respondJson, warningHeader } from './request/response.ts';
import { streamResponse } from './request/stream-response.ts';
import type { Route } from './route.ts';
import { joinParts } from './transport/chunks.ts';
import { nameInSelector, type RequestInfo } from './transport/request-info.ts';
import { serveWatch, type WatchServices } from './watch.ts';

export interface ResourceServices extends WatchServices {
  readonly authorizer: Authorizer;
  readonly memberPods?: MemberPodsSlot;
}

function route(resource: ServedResource | undefined, request: Request): Route | ApiError {
  const { info, exchange } = request;
  // /api/v1/proxy/... is still authorized by its verb, but is no longer served.
  if (!resource || info.verb === 'proxy') return 'not-found';
  if (resource.custom) return customRoute(resource, info);
  const { data } = resource;
  if (hasEmptySegment(info)) return 'not-found';
  // A server that has a Connector does not get here.
  const stream = { resource, subresource: info.subresource };
  if (isStream(stream)) return noStreams(stream);
  if (info.subresource !== '') {
    const subresources = data.subresources;
    const sub =
      subresources && Object.hasOwn(subresources, info.subresource) ? subresources[info.subresource] : undefined;
    if (!sub || (info.rest !== '' && info.rest !== '/')) return 'not-found';
    if (data.namespaced !== (info.namespace !== '') && !isNamespace(info)) return 'not-found';
    const verb = info.verb;
    return sub.verbs.some((v) => v === verb) && exchange.method !== 'HEAD' ? (verb as Route) : 'not-allowed';
  }
  if (!data.namespaced && info.namespace !== '' && !isNamespace(info)) return 'not-found';
  if (info.watchPath) {
    return exchange.method === 'GET' && data.verbs.includes('watch') ? 'watch' : 'not-allowed';
  }
  if (!info.named) {
    const across = data.namespaced && info.namespace === '';
    if (!hasAny(data, across ? acrossVerbs : collectionVerbs)) return 'not-found';
    if (across && exchange.method !== 'GET') return 'not-allowed';
    switch (exchange.method) {
      case 'GET':
        return data.verbs.includes(info.verb === 'watch' ? 'watch' : 'list') ? (info.verb as Route) : 'not-allowed';
      case 'POST':
        return data.verbs.includes('create') ? 'create' : 'not-allowed';
      case 'DELETE':
        return data.verbs.includes('deletecollection') ? 'deletecollection' : 'not-allowed';
      default:
        return 'not-allowed';
    }
  }
  if ((data.namespaced && info.namespace === '') || !hasAny(data, objectVerbs)) return 'not-found';
  switch (exchange.method) {
    case 'GET':
      return data.verbs.includes('get') ? 'get' : 'not-allowed';
    case 'PUT':
      return data.verbs.includes('update') ? 'update' : 'not-allowed';
    case 'PATCH':
      return data.verbs.includes('patch') ? 'patch' : 'not-allowed';
    case 'DELETE':
      return data.verbs.includes('delete') ? 'delete' : 'not-allowed';
    default:
      return 'not-allowed';
  }
}

/** A double slash before a subresource's trailing path matches no route. */
const hasEmptySegment = ({ path, rest }: RequestInfo): boolean => {
  const at = path.indexOf('//');
  return at >= 0 && at < path.length - rest.length;
};

/** For /namespaces/x, both the name and the namespace are x. */
const isNamespace = ({ group, resource, namespace, name }: RequestInfo): boolean =>
  group === '' && resource === 'namespaces' && namespace === name;

/** The verbs of each path shape. A resource with none of them has no such path. */
const acrossVerbs = new Set(['list', 'watch']);
const collectionVerbs = new Set(['list', 'watch', 'create', 'deletecollection']);
const objectVerbs = new Set(['get', 'update', 'patch', 'delete', 'watch']);

const hasAny = (data: ServedResource['data'], verbs: ReadonlySet<string>): boolean =>
  data.verbs.some((verb) => verbs.has(verb));

/** Deprecation warnings for all requests to these resources. */
const deprecated: ReadonlyMap<string, string> = new Map([
  ['endpoints', 'v1 Endpoints is deprecated in v1.33+; use discovery.k8s.io/v1 EndpointSlice'],
  ['componentstatuses', 'v1 ComponentStatus is deprecated in v1.19+'],
]);

function warnOfDeprecated(request: Request): void {
  const message = deprecated.get(request.info.resource);
  if (message === undefined) return;
  request.warn(message);
  if (request.observer) request.observer.deprecated = true;
}

/** Serves a resource request. Rejects with ApiError for errors that the client should see. */
export async function serveResource(services: ResourceServices, request: Request): Promise<void> {
  const { info } = request;
  const resource = services.core.resources.find(info.group, info.version, info.resource);
  const action = route(resource, request);
  if (resource && info.group === '' && action !== 'not-found' && action !== 'not-allowed') warnOfDeprecated(request);
  if (resource?.custom?.warning && action !== 'not-found') {
    request.warn(resource.custom.warning);
    if (request.observer) request.observer.deprecated = true;
  }
  const [why] = info.named ? pathSegment(info.name, false) : [];
  if (resource && !why && !(action instanceof ApiError) && isRead(action))
    return reads[action](services, request, target(resource, request));
  // The core also authorizes, but an unauthorized client must not learn what exists or have its body read.
  const selectors = info.verb === 'deletecollection' ? selectorsOf(request) : undefined;
  await authorize(services.authorizer, { ...request.attributes(), ...selectors }, request.observer);
  if (!resource || action === 'not-found') return request.notFound();
  if (action instanceof ApiError) throw action;
  if (action === 'not-allowed') throw errors.methodNotAllowed();
  if (why) throw errors.badRequest(`Name parameter invalid: ${quote(info.name)}: ${why}`);
  if (isRead(action)) return;
  const members = memberPodsFor(services.memberPods, request);
  const write = writes[action](services, request, target(resource, request));
  await (members ? write.catch((error: unknown) => explainFailedWrite(members, request, error)) : write);
}

/** A node may delete the ResourceSlices that it selects by its own name. */
function selectorsOf({ query }: Request): Selectors {
  return {
    fieldSelector: query?.get('fieldSelector') || undefined,
    labelSelector: query?.get('labelSelector') || undefined,
  };
}

function target(resource: ServedResource, { info }: Request): Target {
  return {
    resource,
    namespace: resource.data.namespaced ? info.namespace : '',
    name: info.named ? info.name : '',
    subresource: info.subresource,
  };
}

function representation(request: Request, resource: ServedResource, stream = false): Representation {
  const custom = isCustom(resource);
  const { verb } = request.info;
  if (!custom) checkRouteAccepts(request.exchange.headers.accept, verb === 'list' || verb === 'watch');
  const rep = negotiate(request.exchange.headers.accept, {
    table: resource.data.columns !== undefined || custom,
    metadata: true,
    protobuf: !custom,
    stream,
  });
  return wantsPretty(request.query, request.userAgent) ? withPretty(rep) : rep;
}

/** Runs request parsing that may throw. On failure it authorizes first, so that a 403 takes precedence. */
async function afterAuthorization<T>(services: ResourceServices, request: Request, prepare: () => T): Promise<T> {
  try {
    return prepare();
  } catch (error) {
    await authorize(services.authorizer, request.attributes(), request.observer);
    throw error;
  }
}

async function get(services: ResourceServices, request: Request, at: Target): Promise<void> {
  let rep = plainJson;
  let resourceVersion: string | undefined;
  if (request.exchange.headers.accept !== 'application/json' || request.query) {
    [rep, resourceVersion] = await afterAuthorization(
      services,
      request,
      () => [representation(request, at.resource), getOptions(request.query).resourceVersion] as const,
    );
  }
  const members = memberPodsFor(services.memberPods, request);
  const own = services.core.get(request, at, { resourceVersion });
  const stored = await (members ? getWithMembers(members, at, own) : own);
  return respondStored(services, request, at, 200, stored, rep);
}

async function list(services: ResourceServices, request: Request, at: Target): Promise<void> {
  const [rep, options] = await afterAuthorization(
    services,
    request,
    () =>
      [representation(request, at.resource), listOptions(request.query, services.core.resources.model.minor)] as const,
  );
  const found = await services.core.list(request, at, options);
  const members = memberPodsFor(services.memberPods, request);
  return respondList(services, request, members ? await listWithMembers(members, request, found) : found, rep);
}

async function watch(services: ResourceServices, request: Request, at: Target): Promise<void> {
  const { query, info } = request;
  const [rep, options] = await afterAuthorization(services, request, () => {
    const rep = representation(request, at.resource, true);
    const options = watchOptions(query, services.core.resources.model.minor);
    if (at.name !== '' && options.fieldSelector && nameInSelector(options.fieldSelector) !== at.name) {
      throw errors.badRequest("fieldSelector metadata.name doesn't match requested name");
    }
    return [rep, options] as const;
  });
  const single = at.name === '' ? options : { ...options, fieldSelector: `metadata.name=${at.name}` };
  const asked = info.watchPath ? { ...single, byPath: true as const } : single;
  return serveWatch(services, request, { ...at, name: '' }, asked, rep);
}

const reads: Readonly<Record<'get' | 'list' | 'watch', Action>> = { get, list, watch };

const isRead = (action: Route): action is 'get' | 'list' | 'watch' => Object.hasOwn(reads, action);

type Action = (services: ResourceServices, request: Request, at: Target) => Promise<void>;

const writes: Readonly<Record<'create' | 'update' | 'patch' | 'delete' | 'deletecollection', Action>> = {
  async create(services, request, at) {
    const rep = representation(request, at.resource);
    const options = writeOptions(request.query);
    const body = await readObject(request.exchange, reading(services, at, 'CreateOptions', options));
    const stored = await services.core.create(request, at, body, options);
    return respondStored(services, request, at, 201, stored, rep);
  },

  async update(services, request, at) {
    const rep = representation(request, at.resource);
    const options = writeOptions(request.query);
    const body = await readReplacement(request.exchange, {
      ...reading(services, at, 'UpdateOptions', options),
      isExempt: () => services.core.exceedsLimits(at),
    });
    const { stored, created } = await services.core.update(request, at, body, options);
    return respondStored(services, request, at, created ? 201 : 200, stored, rep);
  },

  async patch(services, request, at) {
    const type = patchType(request.exchange.headers['content-type'], isCustom(at.resource));
    const rep = representation(request, at.resource);
    const options = patchOptions(request.query);
    const lenient = options.fieldValidation === 'Ignore';
    const patch = await readPatch(request.exchange, bodyLimit(services, at), type, lenient, () =>
      services.core.exceedsLimits(at),
    );
    const { stored, created } = await services.core.patch(request, at, patch, options);
    return respondStored(services, request, at, created ? 201 : 200, stored, rep);
  },

  async delete(services, request, at) {
    const rep = representation(request, at.resource);
    const options = await deleteOptions(services, request, at);
    const { gone, blank, unread, stored } = await services.core.delete(request, at, options);
    if (!gone || blank || (!unread && returnsDeleted(at.resource))) {
      // With the legacy orphanDependents=false, 202 means that the object still exists.
      const status = !gone && options.orphanDependents === false ? 202 : 200;
      return respondStored(services, request, at, status, stored, rep);
    }
    const details = {
      name: at.name,
      ...(at.resource.group && { group: at.resource.group }),
      kind: at.resource.data.resource,
      uid: stored.object.metadata.uid,
    };
    const metadata = services.core.resources.model.minor >= 38 ? { resourceVersion: String(stored.revision) } : {};
    const status: Status = { kind: 'Status', apiVersion: 'v1', metadata, status: 'Success', details };
    const plain = untransformed(rep);
    request.observer?.answersStatus(status);
    if (plain.mediaType === 'application/vnd.kubernetes.protobuf')
      return respondBytes(request, 200, encodeStatus(status), plain);
    return respondJson(request.exchange, 200, Buffer.from(JSON.stringify(status)), plain, request.warnings);
  },

  async deletecollection(services, request, at) {
    const rep = representation(request, at.resource);
    const selection = listOptions(request.query, services.core.resources.model.minor);
    // Selector errors take precedence over errors in the DeleteOptions.
    checkSelection(at.resource, selection);
    const options = await deleteOptions(services, request, at);
    const deleted = await services.core.deleteCollection(request, at, options, selection);
    return respondList(services, request, deleted, rep);
  },
};

const reading = (
  { limits, core }: ResourceServices,
  at: Target,
  kind: 'CreateOptions' | 'UpdateOptions',
  options: WriteParameters,
): ObjectReading => ({
  model: core.resources.model,
  limit: limits.bodyBytes,
  storedBytes: core.storedBytes(at),
  kind: at.resource.data.subresources?.[at.subresource]?.kind ?? at.resource.data.kind,
  protobuf: !isCustom(at.resource),
  checkOptions: () => validateWriteOptions(kind, options),
});

const bodyLimit = ({ limits, core }: ResourceServices, at: Target): BodyLimit => ({
  limit: limits.bodyBytes,
  storedBytes: core.storedBytes(at),
});

async function deleteOptions(services: ResourceServices, request: Request, at: Target): Promise<DeleteParameters> {
  const body = await readDeleteOptions(request.exchange, bodyLimit(services, at));
  if (!body) return deleteOptionsOfQuery(request.query);
  request.observer?.deleted(body);
  return body;
}

function respondStored(
  services: ResourceServices,
  request: Request,
  at: Target,
  status: number,
  stored: Stored,
  asked: Representation,
): void | Promise<void> {
  checkTransform(asked, at.resource, false);
  // The Status of an eviction or binding is not transformed. An Entry is never a Status, and checking its kind could
  // require parsing it.
  const rep = !(stored instanceof Entry) && stored.object.kind === 'Status' ? untransformed(asked) : asked;
  request.observer?.answersObject(stored.object, () => shownAs(services, request, at, stored, rep));
  switch (rep.as) {
    case '':
      break;
    case 'Table': {
      const options = { include: includeObject(request.query), version: rep.metaVersion, now: services.clock.now() };
      return respondObject(request, status, objectTable(tableResource(at), stored, options), rep);
    }
    default:
      if (rep.mediaType !== 'application/vnd.kubernetes.protobuf')
        return respondObject(request, status, metadataOf(at, stored, rep), rep);
  }
  if (rep.mediaType === 'application/vnd.kubernetes.protobuf')
    return respondBytes(request, status, encodeObject(at.resource, stored, rep), rep);
  return respondObject(request, status, stored.json, rep);
}

/** Indenting a large object or converting it to YAML yields to the event loop. */
function respondObject(
  { exchange, warnings }: Request,
  status: number,
  json: Buffer,
  rep: Representation,
): void | Promise<void> {
  if (json.length < LARGE_BYTES || !isRendered(rep)) return respondJson(exchange, status, json, rep, warnings);
  exchange.claim.addEstimate(json.length * PARSED_FACTOR);
  if (exchange.claim.isClosed) return;
  const headers = commonHeaders(exchange, rep.mediaType);
  if (warnings.length > 0) headers.warning = warningHeader(warnings);
  return streamResponse(exchange, status, headers, renderedParts(json, rep));
}

const metadataOf = ({ resource }: Target, stored: Stored, { metaVersion }: Representation): Buffer =>
  joinParts(partialMetadata(resource, stored, metaVersion));

/** The response object for the audit event: in the requested form, as JSON. */
function shownAs(
  services: ResourceServices,
  request: Request,
  at: Target,
  stored: Stored,
  rep: Representation,
): Uint8Array {
  const { as, metaVersion } = rep;
  if (as === '') return stored.json;
  if (as !== 'Table') return metadataOf(at, stored, rep);
  const options = { include: includeObject(request.query), version: metaVersion, now: services.clock.now() };
  return objectTable(tableResource(at), stored, options);
}

async function respondList(
  services: ResourceServices,
  request: Request,
  found: StoredList,
  rep: Representation,
): Promise<void> {
  const { exchange, warnings } = request;
  checkTransform(rep, found.resource, true);
  countList(
    exchange,
    found.items,
    { isRendered: isRendered(rep), isDeletion: request.info.verb === 'deletecollection' },
    services.clock,
  );
  if (exchange.claim.isClosed) return;
  const options = rep.as === 'Table' && {
    include: includeObject(request.query),
    version: rep.metaVersion,
    now: services.clock.now(),
  };
  const plain = { ...rep, mediaType: 'application/json', pretty: false } as const;
  request.observer?.answers(() =>
    joinParts([...documentParts(options ? tableDocument(found, options) : listDocument(found, plain), plain)]),
  );
  const headers = commonHeaders(exchange, rep.mediaType);
  if (warnings.length > 0) headers.warning = warningHeader(warnings);
  if (options) return streamResponse(exchange, 200, headers, documentParts(tableDocument(found, options), rep));
  if (rep.mediaType === 'application/vnd.kubernetes.protobuf')
    return streamResponse(exchange, 200, headers, await protobufListParts(found, rep));
  // Expanding all packed items at once would block the event loop, and hold their JSON until the response is sent.
  if (rep !== plainJson || found.items.some((item) => item instanceof Entry && item.isPacked))
    return streamResponse(exchange, 200, headers, documentParts(listDocument(found, rep), rep));
  const body = listBody(found);
  if (acceptsGzip(exchange)) return streamResponse(exchange, 200, headers, body);
  exchange.respond(200, headers, body);
}

function respondBytes(request: Request, status: number, bytes: Buffer, rep: Representation): void | Promise<void> {
  const { exchange, warnings } = request;
  const headers = commonHeaders(exchange, rep.mediaType);
  if (warnings.length > 0) headers.warning = warningHeader(warnings);
  if (bytes.length > COMPRESS_FROM && acceptsGzip(exchange)) return respondGzip(exchange, status, headers, bytes);
  exchange.respond(status, headers, [bytes]);
}
