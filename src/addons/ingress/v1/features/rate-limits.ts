import type { Filter } from '../../model/model.ts';
import { filterProblem } from '../../model/validate.ts';
import type { FeatureInput } from './references.ts';

const MAX_RATE = 1_000_000;
const MAX_BURST = 5_000_000;
const PERIODS = { 'limit-rpm': 60_000, 'limit-rps': 1000 };

export function rateLimits({ read }: FeatureInput): Filter[] {
  const cidrs = ['limit-allowlist', 'limit-whitelist'].flatMap((name) => {
    const list = read.list(name) ?? [];
    const problem = filterProblem({ type: 'AllowSources', cidrs: list });
    if (problem) read.invalid(name, problem);
    return problem ? [] : list;
  });
  const common = { status: 503, exempt: cidrs.length > 0 ? cidrs : undefined };
  const multiplier = read.integer('limit-burst-multiplier', 1000) || 5;
  const connections = read.integer('limit-connections', MAX_RATE);
  const rates = Object.entries(PERIODS).flatMap(([name, periodMs]) => {
    const requests = read.integer(name, MAX_RATE);
    // nginx's burst comes on top of the first request.
    const burst = Math.min((requests ?? 0) * multiplier + 1, MAX_BURST);
    return requests ? read.checked(name, { type: 'RateLimit', requests, periodMs, burst, ...common }) : [];
  });
  return connections ? [{ type: 'ConcurrencyLimit', requests: connections, ...common }, ...rates] : rates;
}
