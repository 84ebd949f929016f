/** The code of each page loads with its first request. */
import { type InspectedComponent, type Page, type ProfilingRequest, servedZPages } from './pages.ts';

/** Undefined if the component serves no z-page at this path. */
export async function zPage(
  path: string,
  accept: string | undefined,
  component: InspectedComponent,
): Promise<Page | undefined> {
  const served = servedZPages(component).find((one) => one === path);
  if (!served) return undefined;
  const { renderZPage } = await import('./zpages.ts');
  return renderZPage(served, accept, component, { startedAt: performance.timeOrigin, now: Date.now() });
}

export const profilingPage = async (request: ProfilingRequest): Promise<Page> =>
  (await import('./profiling.ts')).serveProfiling(request);
