import { tokenProtocol } from '../../authentication/authenticator.ts';
import type { Exchange } from '../transport/exchange.ts';

/**
 * The client's headers as servers behind this one may see them. Who the client is was found out here: neither its
 * credentials nor what it says of itself go any further.
 */
export function forwardableHeaders({ headers, connection }: Exchange): Record<string, string | string[]> {
  const forwarded: Record<string, string | string[]> = {};
  for (const [name, value] of Object.entries(headers)) {
    if (value === undefined || name === 'authorization' || name === 'host' || name.startsWith('proxy-')) continue;
    if (!connection.identifies(name)) forwarded[name] = value;
  }
  const protocols = headers['sec-websocket-protocol'];
  if (protocols?.includes(tokenProtocol)) {
    const others = withoutToken(protocols);
    if (others === '') delete forwarded['sec-websocket-protocol'];
    else forwarded['sec-websocket-protocol'] = others;
  }
  return forwarded;
}

const withoutToken = (protocols: string): string =>
  protocols
    .split(',')
    .map((protocol) => protocol.trim())
    .filter((protocol) => !protocol.startsWith(tokenProtocol))
    .join(', ');

/**
 * A path that has been decoded and authorized, with the query of the request, for a server behind this one: encoded anew,
 * as Go does, so that it can be read in no other way there.
 */
export function forwardablePath(path: string, { url }: Exchange): string {
  const mark = url.indexOf('?');
  const encoded = encodeURI(path).replace(/[?#!'()*]/g, (char) => `%${char.charCodeAt(0).toString(16).toUpperCase()}`);
  return `${encoded}${mark < 0 ? '' : url.slice(mark)}`;
}
