// The Middlewares "rateLimit" and "inFlightReq".

import * as v from 'valibot';
import { fieldOf } from '../../../../kube/schema/json/fields.ts';
import { parseDuration } from '../../../../kube/schema/scalars/duration.ts';
import type { Filter, Limit } from '../../model/model.ts';
import { count, flag, object, type Read, refuse, required, text } from './spec.ts';

const byHeader = object({ requestHeaderName: required });
const byHost = object({ requestHeaderName: text, requestHost: flag });
/** A header wins over requestHost, which is then reported as ignored. */
const sourceCriterion = v.optional(v.lazy((given) => (v.is(byHeader, given) ? byHeader : byHost)));

function keyOf(source: v.InferOutput<typeof sourceCriterion>): Limit['key'] {
  if (source?.requestHeaderName) return { header: source.requestHeaderName };
  return source && 'requestHost' in source && source.requestHost ? 'host' : undefined;
}

function periodOf(period = '1'): number {
  try {
    return Math.ceil(Number(parseDuration(period.replace(/^\d+$/, '$&s'))) / 1e6) || 1000;
  } catch {
    return refuse('rateLimit.period', 'must be a duration such as 1m');
  }
}

export function rateLimit(read: Read): Filter[] {
  const { average: requests, ...spec } = read({ average: count, period: text, burst: count, sourceCriterion });
  const limit = {
    periodMs: periodOf(spec.period),
    burst: spec.burst || 1,
    status: 429,
    key: keyOf(spec.sourceCriterion),
  };
  return requests ? [{ type: 'RateLimit', requests, ...limit }] : [];
}

export function inFlightLimit(read: Read, given: unknown): Filter[] {
  const { amount: requests, ...spec } = read({ amount: count, sourceCriterion });
  // Its options are not supported, but it still selects the client's address.
  const hasIpStrategy = (fieldOf(given, 'sourceCriterion', 'ipStrategy') ?? null) !== null;
  const key = keyOf(spec.sourceCriterion) ?? (hasIpStrategy ? undefined : 'host');
  return requests ? [{ type: 'ConcurrencyLimit', requests, status: 429, key }] : [];
}
