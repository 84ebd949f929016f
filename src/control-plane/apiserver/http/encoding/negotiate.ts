import { ApiError, errors } from '../../../../kube/api/machinery/errors.ts';
import { type Clause, clauseMatches, parseAccept } from '../../../../kube/component-base/http/accept.ts';
import type { ServedResource } from '../../interfaces/core.ts';

export type MediaType = 'application/json' | 'application/yaml' | 'application/vnd.kubernetes.protobuf';

export const mediaTypes: readonly MediaType[] = [
  'application/json',
  'application/yaml',
  'application/vnd.kubernetes.protobuf',
];
const streamMediaTypes = ['application/json;stream=watch', 'application/vnd.kubernetes.protobuf;stream=watch'];

export type Transform = '' | 'Table' | 'PartialObjectMetadata' | 'PartialObjectMetadataList';

/** The format of a response. Instances are interned, so that they can key caches. */
export interface Representation {
  readonly mediaType: MediaType;
  readonly as: Transform;
  /** The meta.k8s.io version for `as`. */
  readonly metaVersion: 'v1' | 'v1beta1';
  readonly pretty: boolean;
}

const interned = new Map<string, Representation>();

function representation(
  mediaType: MediaType,
  as: Transform = '',
  metaVersion: 'v1' | 'v1beta1' = 'v1',
  pretty = false,
): Representation {
  const key = `${mediaType};${as};${metaVersion};${pretty}`;
  const found = interned.get(key) ?? { mediaType, as, metaVersion, pretty };
  interned.set(key, found);
  return found;
}

export const plainJson = representation('application/json');
const prettyJson = representation('application/json', '', 'v1', true);

export function withPretty(from: Representation): Representation {
  if (from === plainJson) return prettyJson;
  return representation(from.mediaType, from.as, from.metaVersion, true);
}

/** Removes the Table or metadata transform, for a response that is not an object of the resource. */
export const untransformed = (from: Representation): Representation =>
  from.as === '' ? from : representation(from.mediaType, '', 'v1', from.pretty);

export interface Offer {
  /** The endpoint supports Table responses. */
  readonly table: boolean;
  /** The endpoint supports metadata-only responses. */
  readonly metadata: boolean;
  /** Whole objects support protobuf. Metadata always does. */
  readonly protobuf: boolean;
  /** A watch, which YAML cannot frame. */
  readonly stream: boolean;
}

/** Chooses the response format from the Accept header. Throws 406 if none is supported. */
export function negotiate(accept: string | undefined, offer: Offer): Representation {
  if (accept === undefined || accept === '' || accept === 'application/json' || accept === '*/*') return plainJson;
  for (const clause of parseAccept(accept)) {
    for (const mediaType of mediaTypes) {
      if (!clauseMatches(clause, mediaType)) continue;
      const found = accepts(clause, mediaType, offer);
      if (!found) continue;
      if (offer.stream && mediaType === 'application/yaml') throw notAcceptable(streamMediaTypes);
      return found;
    }
  }
  // Protobuf is listed even for custom resources, since their metadata supports it.
  throw notAcceptable(mediaTypes);
}

/** The entry of `offered` that the Accept header prefers; undefined if it accepts none. */
export function chooseMediaType(accept: string | undefined, offered: readonly string[]): string | undefined {
  for (const clause of parseAccept(accept || '*/*')) {
    const found = offered.find((mediaType) => clauseMatches(clause, mediaType));
    if (found) return found;
  }
  return undefined;
}

function notAcceptable(accepted: readonly string[]): ApiError {
  return errors.notAcceptable(accepted);
}

function accepts(clause: Clause, mediaType: MediaType, offer: Offer): Representation | undefined {
  const { parameters } = clause;
  const stream = parameters.get('stream');
  if (stream && (stream !== 'watch' || mediaType === 'application/yaml')) return undefined;
  // The `sv` parameter is the version of the meta types.
  if ((parameters.get('sv') || 'v1') !== 'v1') return undefined;
  const pretty = parameters.get('pretty') === '1';
  const [kind, group, version] = [parameters.get('as'), parameters.get('g'), parameters.get('v')];
  const protobuf = mediaType === 'application/vnd.kubernetes.protobuf';
  if (kind === undefined && group === undefined && version === undefined)
    return protobuf && !offer.protobuf ? undefined : representation(mediaType, '', 'v1', pretty);
  if (group !== 'meta.k8s.io' || (version !== 'v1' && version !== 'v1beta1')) return undefined;
  switch (kind) {
    case 'Table':
      if (!offer.table || protobuf) return undefined;
      return representation(mediaType, kind, version, pretty);
    case 'PartialObjectMetadata':
    case 'PartialObjectMetadataList':
      return offer.metadata ? representation(mediaType, kind, version, pretty) : undefined;
    default:
      return undefined;
  }
}

/** Throws NotAcceptable for PartialObjectMetadata of a list, or PartialObjectMetadataList of one object. */
export function checkTransform(rep: Representation, resource: ServedResource, list: boolean): void {
  if (rep.as === '' || rep.as === 'Table' || list === (rep.as === 'PartialObjectMetadataList')) return;
  const group = resource.group === '' ? 'core' : (resource.group.split('.')[0] ?? '');
  const type = `*${group}.${resource.data.kind}${list ? 'List' : ''}`;
  const { status } = errors.notAcceptable([]);
  const message = `you requested ${rep.as}, but the requested object is ${list ? '' : 'not '}a list (${type})`;
  throw new ApiError({ ...status, message });
}

/** "1", "t", "T", "TRUE", "true", "True": Go's strconv.ParseBool. */
const goTrue = /^(?:1|[tT]|TRUE|true|True)$/;

/** Whether to pretty-print: by ?pretty, or else for interactive user agents. */
export function wantsPretty(query: URLSearchParams | undefined, userAgent: string): boolean {
  const asked = query?.get('pretty');
  if (asked) return goTrue.test(asked);
  return userAgent.startsWith('curl') || userAgent.startsWith('Wget') || userAgent.startsWith('Mozilla/5.0');
}

/** The media type of a request's body; throws 415. */
export function bodyMediaType(contentType: string | undefined, protobuf: boolean): MediaType {
  if (!contentType || contentType === 'application/json') return 'application/json';
  const semicolon = contentType.indexOf(';');
  const bare = (semicolon < 0 ? contentType : contentType.slice(0, semicolon)).trim().toLowerCase();
  for (const mediaType of mediaTypes) {
    if (mediaType === bare && (protobuf || mediaType !== 'application/vnd.kubernetes.protobuf')) return mediaType;
  }
  throw errors.unsupportedMediaType(mediaTypes);
}

/** The 415 for a content type that no route of the path accepts. */
export const unsupportedByRoute = (): ApiError => ofRoute('415: Unsupported Media Type', 'UnsupportedMediaType', 415);

function ofRoute(message: string, reason: string, code: number): ApiError {
  return new ApiError({
    kind: 'Status',
    apiVersion: 'v1',
    metadata: {},
    status: 'Failure',
    message,
    reason,
    details: {},
    code,
  });
}

/**
 * Kubernetes' router for built-in resources matches only exact lower-case media types, without partial wildcards.
 * Throws its NotAcceptable error if the Accept header matches none of the route's.
 */
export function checkRouteAccepts(
  accept: string | undefined,
  collectionRead: boolean,
  routes: readonly string[] = mediaTypes,
): void {
  if (accept === undefined || accept === '' || accept === 'application/json' || accept === '*/*') return;
  for (const clause of accept.split(',')) {
    const bare = clause.split(';', 1)[0]?.trim() ?? '';
    if (bare === '*/*' || routes.includes(bare)) return;
  }
  const available = collectionRead ? [...routes, ...streamMediaTypes] : routes;
  throw ofRoute(`406: Not Acceptable\n\nAvailable representations: ${available.join(', ')}`, 'NotAcceptable', 406);
}
