import type { Filter, PathRewrite } from '../../model/model.ts';
import type { PathModifier, RouteFilter } from '../api/types.ts';
import { type RouteContext, resolveBackend } from './backends.ts';
import { failure } from './conditions.ts';

/** Adds to `problems` what cannot be translated. */
export function translateFilters(
  context: RouteContext,
  filters: readonly RouteFilter[] | undefined,
  problems: string[],
): Filter[] {
  return (filters ?? []).flatMap((filter) => {
    const translated = translateFilter(context, filter);
    if (!translated) problems.push(`filter type ${filter.type} is not supported`);
    return translated ?? [];
  });
}

function translateFilter(context: RouteContext, filter: RouteFilter): Filter[] | undefined {
  switch (filter.type) {
    case 'RequestHeaderModifier':
      return [{ ...filter.requestHeaderModifier, type: 'RequestHeaders' }];
    case 'ResponseHeaderModifier':
      return [{ ...filter.responseHeaderModifier, type: 'ResponseHeaders' }];
    case 'RequestRedirect': {
      const { statusCode = 302, scheme, hostname, port, path } = filter.requestRedirect ?? {};
      return [{ type: 'Redirect', status: statusCode, scheme, hostname, port, path: pathRewrite(path) }];
    }
    case 'URLRewrite':
      return [{ type: 'Rewrite', hostname: filter.urlRewrite?.hostname, path: pathRewrite(filter.urlRewrite?.path) }];
    case 'RequestMirror':
      return filter.requestMirror && mirror(context, filter.requestMirror);
    case 'CORS':
      return filter.cors && [cors(filter.cors)];
    case 'ExtensionRef': {
      // The filter may restrict access, so it is never skipped.
      const reason = `the extension filter ${filter.extensionRef?.kind} ${filter.extensionRef?.name} is not supported`;
      context.unresolved.push(failure('InvalidKind', reason));
      return [{ type: 'Respond', status: 500, reason }];
    }
    default:
      return undefined;
  }
}

function pathRewrite(path: PathModifier | undefined): PathRewrite | undefined {
  if (!path) return undefined;
  return path.type === 'ReplaceFullPath'
    ? { type: 'Full', value: path.replaceFullPath || '/' }
    : { type: 'Prefix', value: path.replacePrefixMatch ?? '' };
}

function mirror(context: RouteContext, spec: NonNullable<RouteFilter['requestMirror']>): Filter[] {
  const backend = resolveBackend(context, spec.backendRef);
  const { numerator, denominator = 100 } = spec.fraction ?? { numerator: spec.percent ?? 100 };
  return backend.service ? [{ type: 'Mirror', backend, fraction: numerator / denominator }] : [];
}

const cors = (spec: NonNullable<RouteFilter['cors']>): Filter => ({
  type: 'Cors',
  origins: spec.allowOrigins ?? [],
  methods: spec.allowMethods,
  headers: spec.allowHeaders,
  exposeHeaders: spec.exposeHeaders,
  credentials: spec.allowCredentials,
  maxAgeSeconds: spec.maxAge ?? 5,
});
