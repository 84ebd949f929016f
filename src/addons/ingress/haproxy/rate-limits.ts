import type { Filter, Limit } from '../model/model.ts';
import { argument } from './escape.ts';
import type { FilterContext } from './filter-context.ts';
import { respond } from './respond.ts';

/** Per table, at about 150 bytes each. In a full table, the oldest entries are replaced. */
const MAX_ENTRIES = '200k';
/** A request costs about this many ticks, which bounds the rounding error of the rate. */
const TICKS_PER_REQUEST = 100;
const UINT32 = 2 ** 32 - 1;

/** Tracks the request in a table that all routes share. An exempt client is not tracked, so its counters are absent. */
function track({ key, exempt = [] }: Limit, id: string, seconds: number, scope: string, context: FilterContext) {
  const [counter, table] = [context.takeCounter(), `limits_${seconds}`];
  context.addSection(
    `backend ${table} from internal\n  stick-table type binary len 20 size ${MAX_ENTRIES} expire ${seconds}s store gpt0,conn_cur\n`,
  );
  const fetch = key === undefined ? 'src' : key === 'host' ? 'var(txn.host)' : `req.fhdr(${argument(key.header)})`;
  const route = 'var(txn.route),field(2,|),field(1,/,3)';
  const lines = [
    `acl ${id} always_false`,
    ...exempt.map((cidr) => `acl ${id} src ${cidr}`),
    `http-request set-var(txn.${id}_key) ${fetch},concat()`,
    `http-request track-sc${counter} ${route},concat(|${counter}|${scope}|,txn.${id}_key),sha1 table ${table} unless ${id}`,
  ];
  return { counter, lines };
}

export function concurrencyLimitLines(
  limit: Filter & { type: 'ConcurrencyLimit' },
  id: string,
  context: FilterContext,
): string[] {
  const { counter, lines } = track(limit, id, 1, 'concurrency', context);
  return [...lines, `${respond(limit.status)} if { sc_conn_cur(${counter}) gt ${limit.requests} }`];
}

/**
 * The generic cell rate algorithm: the table holds the time at which the bucket is full again, in ticks modulo 2^32.
 * HAProxy's own rate counters have no burst.
 */
export function rateLimitLines(limit: Filter & { type: 'RateLimit' }, id: string, context: FilterContext): string[] {
  const intervalUs = (limit.periodMs * 1000) / limit.requests;
  const tickUs = Math.max(1, Math.floor(intervalUs / TICKS_PER_REQUEST));
  const cost = Math.max(1, Math.round(intervalUs / tickUs));
  // An entry must outlast its refill, and expire before the ticks wrap around.
  const seconds = 2 ** Math.max(0, Math.ceil(Math.log2((limit.burst * intervalUs) / 1e6)));
  const { counter, lines } = track(limit, id, seconds, `${tickUs}-${cost}-${limit.burst}`, context);
  const [now, wait, fullAt] = [`txn.${id}_now`, `txn.${id}_wait`, `sc_get_gpt0(${counter})`];
  return [
    ...lines,
    `http-request set-var(${now}) date(0,us),div(${tickUs})`,
    `http-request set-var(${wait}) ${fullAt},sub(${now}),and(${UINT32})`,
    `http-request set-var(${wait}) int(0) if { var(${wait}) -m int ge ${2 ** 31} } || { ${fullAt} eq 0 }`,
    `${respond(limit.status)} if { var(${wait}) -m int gt ${(limit.burst - 1) * cost} }`,
    `http-request sc-set-gpt0(${counter}) var(${wait}),add(${now}),add(${cost}),and(${UINT32})`,
  ];
}
