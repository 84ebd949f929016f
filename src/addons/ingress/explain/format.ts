import type { HttpMatch, ObjectRef } from '../model/model.ts';
import type { BackendExplanation, RouteExplanation } from './explain-route.ts';

const MAX_ENDPOINTS = 10;

const nameOf = ({ kind, namespace, name }: ObjectRef) => `${kind} ${namespace ? `${namespace}/` : ''}${name}`;

function matchText({ path, method, headers = [], query = [] }: HttpMatch): string {
  const values = [...headers.map((one) => ['header', one] as const), ...query.map((one) => ['query', one] as const)];
  const conditions = values.map(
    ([what, { type, name, value }]) => `${what} ${name} ${type === 'Regex' ? '~' : '='} ${value}`,
  );
  return [`${path.type} ${path.value}`, ...(method ? [method] : []), ...conditions].join(', ');
}

function backendLines({ service, share, endpoints }: BackendExplanation): [string, string][] {
  const name = service
    ? `Service ${service.namespace}/${service.name}, port ${service.port}`
    : 'invalid reference, answers 500';
  const listed = endpoints
    .slice(0, MAX_ENDPOINTS)
    .map(({ address, port, pod }) => `${address} port ${port}${pod ? ` (pod ${pod})` : ''}`);
  if (endpoints.length > MAX_ENDPOINTS) listed.push(`and ${endpoints.length - MAX_ENDPOINTS} more`);
  return [
    ['Backend:', share < 1 ? `${name} (${Math.round(share * 100)}%)` : name],
    ...listed.map((text): [string, string] => ['', text]),
  ];
}

/** The output of `skiff explain route`. */
export function formatExplanation({ listener, hostname, rule, backends, status, reason }: RouteExplanation): string {
  const rows: [string, string | undefined][] = [
    ['Listener:', `${listener.name} of ${nameOf(listener.owner)}${listener.address ? ` at ${listener.address}` : ''}`],
    ['Host:', hostname ?? (rule && 'any')],
    ['Rule:', rule && `${matchText(rule.match)} of ${nameOf(rule.source)}`],
    ['Filters:', rule?.filters.join(', ')],
    ...backends.flatMap(backendLines),
    ['Result:', status ? `${status}. ${reason}` : reason],
  ];
  // Replace control characters, so that tenants cannot inject terminal escape sequences.
  return rows
    .flatMap(([label, text]) => (text ? `${label.padEnd(10)}${text.replace(/\p{Cc}/gu, '?')}` : []))
    .join('\n');
}
