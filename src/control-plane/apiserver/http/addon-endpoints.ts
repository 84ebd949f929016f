import { errors } from '../../../kube/api/machinery/errors.ts';
import type { AddonEndpoint } from '../../../kube/component-base/addon-endpoint.ts';
import { isJsonObject } from '../../../kube/schema/json/json.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { jsonParse } from '../../../lib/json-parse.ts';
import { readForWrite } from './encoding/bodies.ts';
import { authorize } from './request/authorize.ts';
import type { Request } from './request/request.ts';
import { commonHeaders } from './request/response.ts';
import type { ResourceServices } from './resources.ts';
import type { RequestInfo } from './transport/request-info.ts';

const UNSUPPORTED_PARAMETERS = ['dryRun', 'labelSelector', 'fieldSelector'];

/** The scope must match too: a Role in one namespace must not reach a cluster-wide endpoint. */
function matches({ type, subresource = '', verb }: AddonEndpoint, info: RequestInfo): boolean {
  return (
    info.group === type.group &&
    info.version === type.version &&
    info.resource === type.resource &&
    info.subresource === subresource &&
    info.verb === verb &&
    info.rest === '' &&
    type.namespaced === (info.namespace !== '') &&
    info.named === (subresource !== '' || (verb !== 'list' && verb !== 'create'))
  );
}

export function findEndpoint(
  endpoints: ReadonlySet<AddonEndpoint> | undefined,
  info: RequestInfo,
): AddonEndpoint | undefined {
  if (endpoints?.size) for (const endpoint of endpoints) if (matches(endpoint, info)) return endpoint;
  return undefined;
}

function parseBody(bytes: Buffer): unknown {
  try {
    return bytes.length > 0 ? jsonParse(bytes.toString()) : undefined;
  } catch (error) {
    throw errors.badRequest(`the body is not JSON: ${messageOf(error)}`);
  }
}

export async function serveEndpoint(
  services: ResourceServices,
  request: Request,
  endpoint: AddonEndpoint,
): Promise<void> {
  const { exchange, info, query = new URLSearchParams() } = request;
  await authorize(services.authorizer, request.attributes(), request.observer);
  const body = parseBody(await readForWrite(exchange, { limit: services.limits.bodyBytes, storedBytes: 0 }));
  const unsupported = UNSUPPORTED_PARAMETERS.find((name) => query.has(name) || (isJsonObject(body) && name in body));
  if (unsupported) throw errors.badRequest(`this endpoint does not support ${unsupported}`);
  const result = await endpoint.handle({ namespace: info.namespace, name: info.name, query, body });
  const status = endpoint.verb === 'create' ? 201 : 200;
  exchange.respond(status, commonHeaders(exchange, 'application/json'), [Buffer.from(JSON.stringify(result))]);
}
