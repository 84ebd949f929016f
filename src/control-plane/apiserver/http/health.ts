import type { HealthMetrics, HealthPath } from '../../../kube/component-base/health-metrics.ts';
import type { Logger } from '../../../lib/log.ts';
import type { PathHandler, PathRouter } from './request/path-router.ts';
import { commonHeaders, respondText } from './request/response.ts';

export interface HealthCheck {
  readonly name: string;
  /** Returns the reason for failure, which is logged, or undefined. */
  check(): string | undefined | Promise<string | undefined>;
  /** Paths that skip this check. A starting server is live but not ready. */
  readonly except?: readonly HealthPath[];
}

const ping: HealthCheck = { name: 'ping', check: () => undefined };

/**
 * /healthz, /livez and /readyz with ?verbose and ?exclude=, and a path below each for every single check.
 * https://kubernetes.io/docs/reference/using-api/health-checks/
 */
export function installHealth(
  paths: PathRouter,
  checks: readonly HealthCheck[],
  log: Logger,
  metrics: HealthMetrics,
): void {
  for (const path of ['/healthz', '/livez', '/readyz'] as const) {
    const own = [ping, ...checks]
      .filter((check) => !check.except?.includes(path))
      .map((check) => metered(check, path, metrics));
    paths.add(path, all(path.slice(1), own, log));
    for (const check of own) {
      paths.add(`${path}/${check.name}`, async ({ exchange }) => {
        const problem = await check.check();
        const headers = commonHeaders(exchange, 'text/plain; charset=utf-8');
        if (problem === undefined) exchange.respond(200, headers, [Buffer.from('ok')]);
        else respondText(exchange, 500, `internal server error: ${problem}\n`);
      });
    }
  }
}

function metered(check: HealthCheck, path: HealthPath, metrics: HealthMetrics): HealthCheck {
  return {
    ...check,
    check: async () => {
      const problem = await check.check();
      metrics.observe(check.name, path, problem === undefined);
      return problem;
    },
  };
}

const plain = (headers: ReturnType<typeof commonHeaders>) => ({
  ...headers,
  'content-type': 'text/plain; charset=utf-8',
  'x-content-type-options': 'nosniff',
});

function all(name: string, checks: readonly HealthCheck[], log: Logger): PathHandler {
  let hasPassed = false;
  return async ({ exchange, query }) => {
    const excluded = new Set(query?.getAll('exclude') ?? []);
    const unknown = new Set(excluded);
    const failed: string[] = [];
    let report = '';
    for (const check of checks) {
      if (excluded.has(check.name)) {
        unknown.delete(check.name);
        report += `[+]${check.name} excluded: ok\n`;
        continue;
      }
      const problem = await check.check();
      if (problem === undefined) {
        report += `[+]${check.name} ok\n`;
      } else {
        // The path is unauthenticated, so reasons go only to the log.
        report += `[-]${check.name} failed: reason withheld\n`;
        failed.push(`${check.name}: ${problem}`);
      }
    }
    if (unknown.size > 0) {
      const names = [...unknown].sort().map((n) => JSON.stringify(n));
      report += `warn: some health checks cannot be excluded: no matches for ${names.join(', ')}\n`;
    }
    if (failed.length > 0) {
      // Failures are expected while the server starts.
      log[hasPassed ? 'warn' : 'info']({ failed }, `${name} check failed`);
      respondText(exchange, 500, `${report}${name} check failed\n`);
      return;
    }
    hasPassed = true;
    const body = query?.has('verbose') ? `${report}${name} check passed\n` : 'ok';
    exchange.respond(200, plain(commonHeaders(exchange, '')), [Buffer.from(body)]);
  };
}
