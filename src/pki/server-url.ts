import type { ServerAddress } from '../apiserver/server-addresses.ts';

export const serverUrl = ({ address, port }: ServerAddress): string =>
  `https://${address.includes(':') ? `[${address}]` : address}:${port}`;

/** On the EndpointSlice default/kubernetes. Unlike the endpoints, it also lists servers on other ports. */
export const SERVERS_ANNOTATION = 'skiff.io/api-servers';
