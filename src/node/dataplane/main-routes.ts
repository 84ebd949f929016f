import { jsonParse } from '../../lib/json-parse.ts';
import type { IPFamily } from '../../lib/net/ip.ts';
import { CommandError, type Run } from '../../lib/process/run.ts';

export interface RouteJson {
  readonly dst: string;
  readonly dev?: string;
  readonly gateway?: string;
  readonly protocol?: string;
}

/** The routes of the main table that match `selector`, such as "default". */
export async function listMainRoutes(run: Run, family: IPFamily, ...selector: string[]): Promise<RouteJson[]> {
  try {
    return jsonParse(
      (await run('ip', ['-json', family === 'IPv4' ? '-4' : '-6', 'route', 'show', ...selector])) || '[]',
    );
  } catch (error) {
    // The kernel creates the table with its first route. The iproute2 of Debian 11 fails until then.
    if (error instanceof CommandError && error.message.includes('FIB table does not exist')) return [];
    throw error;
  }
}
