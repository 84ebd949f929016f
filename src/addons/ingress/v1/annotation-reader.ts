import type { Filter } from '../model/model.ts';
import { filterProblem } from '../model/validate.ts';

const NGINX = 'nginx.ingress.kubernetes.io/';
/** Annotations that configure some ingress controller. */
const CONTROLLER_ANNOTATION =
  /^(([\w.-]+\.)?ingress\.kubernetes\.io|haproxy\.org|haproxy-ingress\.github\.io|nginx\.(org|com)|konghq\.com)\//;
/** Those that may keep clients out. Serving the route without them would expose it. */
const RESTRICTS_ACCESS =
  /auth|jwt|snippet|modsecurity|owasp|passthrough|middlewares|plugins|(allow|white|deny|black|block)-?list|source-range|inbound-cidrs|proxy-ssl-(verify|secret)/;

export interface Warning {
  /** The reason of the event. */
  readonly reason: string;
  readonly message: string;
}

/** Reads ingress-nginx's annotations, and accounts for every one that is invalid or that nothing has read. */
export class AnnotationReader {
  readonly warnings: Warning[] = [];
  /** Why the Ingress must not serve requests. */
  blockedBy: string | undefined;
  readonly #annotations: Readonly<Record<string, string>>;
  readonly #unread: Set<string>;

  constructor(annotations: Readonly<Record<string, string>> = {}) {
    this.#annotations = annotations;
    this.#unread = new Set(Object.keys(annotations).filter((key) => CONTROLLER_ANNOTATION.test(key)));
  }

  text(name: string): string | undefined {
    this.#unread.delete(NGINX + name);
    return this.#annotations[NGINX + name]?.trim();
  }

  /** `parse` returns undefined for an invalid value. */
  parsed<T>(name: string, expected: string, parse: (text: string) => T | undefined): T | undefined {
    const text = this.text(name);
    const value = text === undefined ? undefined : parse(text);
    if (text !== undefined && value === undefined) this.invalid(name, `it must be ${expected}`);
    return value;
  }

  oneOf<const T extends string>(name: string, values: readonly T[]): T | undefined {
    return this.parsed(name, `one of ${values.join(', ')}`, (text) =>
      values.find((value) => value.toLowerCase() === text.toLowerCase()),
    );
  }

  flag(name: string): boolean | undefined {
    const value = this.oneOf(name, ['true', 'false']);
    return value && value === 'true';
  }

  integer(name: string, max: number): number | undefined {
    return this.parsed(name, `a whole number up to ${max}`, (text) =>
      /^\d+$/.test(text) && Number(text) <= max ? Number(text) : undefined,
    );
  }

  list(name: string): string[] | undefined {
    return this.text(name)
      ?.split(',')
      .map((item) => item.trim())
      .filter(Boolean);
  }

  /** The filter, if it is valid. */
  checked(name: string, filter: Filter): Filter[] {
    const problem = filterProblem(filter);
    if (problem) this.invalid(name, problem);
    return problem ? [] : [filter];
  }

  invalid(name: string, why: string): void {
    this.#refuse('InvalidAnnotation', NGINX + name, `is invalid: ${why}`);
  }

  /** Reports the annotations that were not read. */
  finish(): void {
    for (const key of this.#unread) {
      const turnedOff = /^(false|off|none|)$/i.test(this.#annotations[key]?.trim() ?? '');
      if (!turnedOff) this.#refuse('UnsupportedAnnotation', key, 'is not supported');
    }
  }

  #refuse(reason: string, key: string, why: string): void {
    const blocks = RESTRICTS_ACCESS.test(key.slice(key.indexOf('/')));
    const effect = blocks
      ? 'It may restrict access, so the Ingress answers 503 until it is corrected or removed'
      : 'It is ignored';
    const message = `Annotation ${key} ${why}. ${effect}.`;
    this.warnings.push({ reason, message });
    if (blocks) this.blockedBy ??= message;
  }
}
