// Custom response headers, error pages and buffer sizes.
import type { Backend, Filter, ServicePort, Template } from '../../model/model.ts';
import { MAX_HEADER_BUFFER } from '../../model/validate.ts';
import { parseSize } from '../annotations/annotation-reader.ts';
import { configMapOf, type FeatureInput } from './references.ts';

const MAX_CUSTOM_HEADERS = 50;
/** The errors that HAProxy itself gives after a failed attempt or a denial. Lua cannot fetch a page for those. */
const PROXY_STATUSES = [401, 403, 413, 502, 503, 504];

export function customHeaders(input: FeatureInput): Filter[] {
  const entries = Object.entries(configMapOf(input, 'custom-headers')?.data ?? {});
  if (entries.length === 0) return [];
  const headers = entries.map(([name, value]) => ({ name, value: value.trim() }));
  if (headers.length > MAX_CUSTOM_HEADERS || JSON.stringify(headers).length > 15_000) {
    input.read.invalid('custom-headers', `the ConfigMap has more than ${MAX_CUSTOM_HEADERS} headers or 15 kB`);
    return [];
  }
  const remove = headers.filter(({ value }) => value === '').map(({ name }) => name);
  return input.read.checked('custom-headers', {
    type: 'ResponseHeaders',
    set: headers.filter(({ value }) => value),
    remove,
  });
}

/** The first port of the Service that the annotation default-backend names. */
export function defaultBackend({ read, namespace, references }: FeatureInput): ServicePort | undefined {
  const name = read.text('default-backend');
  if (!name) return undefined;
  const spec = references.service(namespace, name)?.spec;
  const port = spec?.type === 'ExternalName' ? undefined : spec?.ports?.[0]?.port;
  if (!port)
    read.invalid(
      'default-backend',
      `namespace ${namespace} has no Service ${JSON.stringify(name)} with endpoints of its own`,
    );
  return port ? { namespace, name, port } : undefined;
}

/** Tells the default backend what it stands in for. Servers of error pages take their status from X-Code. */
export function fallbackFilters(ingress: string, { namespace, name, port }: ServicePort): Backend['fallbackFilters'] {
  const headers = {
    'x-code': '503',
    'x-namespace': namespace,
    'x-ingress-name': ingress,
    'x-service-name': name,
    'x-service-port': String(port),
  };
  return [
    { type: 'RequestHeaders', set: Object.entries(headers).map(([header, value]) => ({ name: header, value })) },
    { type: 'CopyHeader', from: 'accept', to: 'x-format' },
  ];
}

export function errorPages({ read, namespace, name }: FeatureInput, service: ServicePort | undefined): Filter[] {
  const codes = [...new Set(read.list('custom-http-errors'))].map(Number);
  if (read.flag('disable-proxy-intercept-errors') || codes.length === 0) return [];
  if (!service) {
    read.invalid('custom-http-errors', 'it needs the annotation default-backend, the Service that has the pages');
    return [];
  }
  const own = codes.filter((code) => PROXY_STATUSES.includes(code)).join(', ');
  if (own)
    read.differs(
      'custom-http-errors',
      `${own} get a page only if the backend gives that status, not if the proxy does`,
    );
  const headers: Record<string, Template> = {
    'x-code': [{ variable: 'status' }],
    'x-format': [{ header: 'accept' }],
    'x-original-uri': [{ variable: 'uri' }],
    'x-namespace': [namespace],
    'x-ingress-name': [name],
    'x-service-name': [{ variable: 'serviceName' }],
    'x-service-port': [{ variable: 'servicePort' }],
  };
  return read.checked('custom-http-errors', {
    type: 'ErrorPages',
    statuses: codes.map((code) => [code, code]),
    request: {
      destination: { type: 'Service', service },
      uri: ['/'],
      headers: Object.entries(headers).map(([header, value]) => ({ name: header, value })),
    },
  });
}

export function buffers({ read }: FeatureInput): Filter[] {
  const size = (name: string) => read.parsed(name, 'a size such as 16k', parseSize);
  // These only size nginx's buffers for bodies. HAProxy streams a body of any size.
  for (const name of ['client-body-buffer-size', 'proxy-busy-buffers-size', 'proxy-max-temp-file-size']) size(name);
  read.integer('proxy-buffers-number', 1 << 20);
  const bytes = size('proxy-buffer-size');
  if (!bytes) return [];
  if (bytes > MAX_HEADER_BUFFER)
    read.differs('proxy-buffer-size', `response headers may have at most ${MAX_HEADER_BUFFER >> 10}k`);
  return [{ type: 'HeaderBuffer', bytes: Math.min(bytes, MAX_HEADER_BUFFER) }];
}
