import type { Run } from '../dataplane/run.ts';
import type { IPFamily } from '../utils/ip.ts';
import { jsonParse } from '../utils/json-parse.ts';

interface RouteJson {
  readonly dst: string;
  readonly dev?: string;
  readonly gateway?: string;
}

/** Address to interface, from the host routes that the CNI plugin adds for each pod. */
export async function readPodLinks(run: Run, families: readonly IPFamily[]): Promise<Map<string, string>> {
  const listings = await Promise.all(
    families.map((family) => run('ip', ['-json', family === 'IPv4' ? '-4' : '-6', 'route', 'show'])),
  );
  const routes = listings.flatMap((listing): RouteJson[] => jsonParse(listing || '[]'));
  return new Map(
    routes.flatMap(({ dst, dev = '', gateway }) =>
      // The name goes into rules.
      !gateway && !dst.includes('/') && /^[\w.-]+$/.test(dev) ? [[dst, dev] as const] : [],
    ),
  );
}
