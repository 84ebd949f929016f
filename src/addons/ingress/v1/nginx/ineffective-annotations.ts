import type { Warning } from '../annotations/annotation-reader.ts';
import { IGNORED, NGINX_PREFIX } from '../classes/class-annotations.ts';

/** Removes annotations that ingress-nginx does not act on, because of their value or the backend's protocol. */
export function dropIneffective(annotations: Record<string, string>, warnings: Warning[]): void {
  const isPlain = /^(HTTP|GRPC|)$/i.test(annotations[`${NGINX_PREFIX}backend-protocol`]?.trim() ?? '');
  for (const [key, value] of Object.entries(annotations)) {
    // A chart's unset value means the default, not an empty list.
    if (key.startsWith(`${NGINX_PREFIX}cors-`) && value.trim() === '') delete annotations[key];
    if (!isPlain || !key.startsWith(`${NGINX_PREFIX}proxy-ssl-`)) continue;
    delete annotations[key];
    const message = `Annotation ${key} has no effect in ingress-nginx unless backend-protocol is HTTPS or GRPCS. The backend gets plain text.`;
    warnings.push({ reason: IGNORED, message });
  }
}
