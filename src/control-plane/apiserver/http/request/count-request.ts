import { READ_AHEAD_BYTES, RELAY_BYTES, REQUEST_BYTES, WATCH_BYTES } from '../../in-flight/costs.ts';
import type { Exchange } from '../transport/exchange.ts';
import type { RequestInfo } from '../transport/request-info.ts';

/** Counts what a request costs for as long as it lasts. It may be refused. */
export function countRequest({ claim, headBytes, upgrade }: Exchange, { verb }: RequestInfo, isLong: boolean): void {
  let bytes = REQUEST_BYTES + headBytes;
  if (verb === 'watch') bytes += WATCH_BYTES;
  else if (isLong) bytes += RELAY_BYTES + (upgrade ? READ_AHEAD_BYTES : 0);
  claim.isRefusable = true;
  claim.addOverhead(bytes);
}
