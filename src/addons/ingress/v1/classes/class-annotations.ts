import type { Warning } from '../annotations/annotation-reader.ts';
import { isForController, MAX_ANNOTATIONS, restrictionOf } from '../annotations/foreign-annotations.ts';
import type { ServedClass } from './served-class.ts';

export const NGINX_PREFIX = 'nginx.ingress.kubernetes.io/';
export const TRAEFIK_PREFIX = 'traefik.ingress.kubernetes.io/';
/** The reason of a warning about an annotation that has no effect in the original controller either. */
export const IGNORED = 'IgnoredAnnotation';

interface OriginalController {
  readonly controller: string;
  readonly prefix: string;
  /** Whether it may read the annotation with this name after the prefix. */
  knows(name: string): boolean;
}

/**
 * The annotations of an Ingress over the defaults of its class, without those that the original controller ignores.
 * One that may restrict access is kept, because its author may be relying on it.
 */
export function effectiveAnnotations(
  own: Readonly<Record<string, string>> = {},
  served: ServedClass,
  { prefix, controller, knows }: OriginalController,
): { annotations: Record<string, string>; warnings: Warning[] } {
  const defaults = Object.entries(served.annotations ?? {}).filter(([key]) => key.startsWith(prefix));
  const annotations = { ...Object.fromEntries(defaults), ...own };
  const warnings: Warning[] = [];
  for (const key of Object.keys(own).slice(0, MAX_ANNOTATIONS)) {
    if (key.startsWith(prefix) && knows(key.slice(prefix.length))) continue;
    const restriction = restrictionOf(key, own);
    if (restriction ? restriction !== 'http' : !isForController(key)) continue;
    delete annotations[key];
    warnings.push({ reason: IGNORED, message: `Annotation ${key} has no effect in ${controller}. It is ignored.` });
  }
  return { annotations, warnings };
}
