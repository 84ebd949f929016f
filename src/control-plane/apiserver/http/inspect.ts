import type { FeatureGates } from '../../../kube/api/feature-gates.ts';
import { type Flags, type Page, PROFILING_PATH, servedZPages } from '../../../kube/component-base/inspect/pages.ts';
import { profilingPage, zPage } from '../../../kube/component-base/inspect/serve.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import type { Minor } from '../../../lib/kubernetes-version.ts';
import type { PathHandler, PathRouter } from './request/path-router.ts';
import type { Request } from './request/request.ts';
import { commonHeaders } from './request/response.ts';

export interface InspectionOptions {
  readonly gates: FeatureGates;
  readonly flags?: () => Flags;
  /** --profiling. Default: true. */
  readonly profiling?: boolean;
}

/** /statusz, /flagz and /debug/pprof. */
export function installInspection(paths: PathRouter, options: InspectionOptions, minor: Minor, clock: Clock): void {
  const { gates, flags, profiling = true } = options;
  for (const path of servedZPages(options)) {
    paths.add(path, async (request) => {
      const component = { name: 'apiserver', minor, gates, flags, paths: paths.listed };
      respond(request, await zPage(path, request.exchange.headers.accept, component));
    });
  }
  if (!profiling) return;
  const profile: PathHandler = async (request) => {
    const { info, query, signal } = request;
    respond(request, await profilingPage({ path: info.path, query, signal, clock }));
  };
  paths.add(PROFILING_PATH, profile, false);
  paths.add(`${PROFILING_PATH}/`, profile, false);
}

function respond(request: Request, page: Page | undefined): void {
  const { exchange } = request;
  if (page) exchange.respond(page.status, { ...commonHeaders(exchange, ''), ...page.headers }, [page.body]);
  else request.notFound();
}
