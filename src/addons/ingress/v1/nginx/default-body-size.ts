import { NGINX_PREFIX } from '../classes/class-annotations.ts';

const ANNOTATION = `${NGINX_PREFIX}proxy-body-size`;

export const setsBodySize = (annotations: Readonly<Record<string, string>> = {}): boolean =>
  Boolean(annotations[ANNOTATION]?.trim());

/** Counting a body takes a Lua filter, which doubles HAProxy's CPU time for every request, so the user decides. */
export const defaultBodySizeMessage = (className: string): string =>
  `The default body size of 1 MiB limits only bodies with Content-Length. To count chunked bodies too, run "kubectl annotate ingressclass ${className} ${ANNOTATION}=1m".`;
