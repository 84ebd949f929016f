import { isOnByDefault } from '../../../kube/api/feature-gates.ts';
import { errors } from '../../../kube/api/machinery/errors.ts';
import type { Headers } from '../../../kube/component-base/authentication/credentials.ts';
import type { UserInfo } from '../../../kube/component-base/authentication/user.ts';
import { quote } from '../../../kube/schema/messages/quote.ts';
import { baselineMinor } from '../../../lib/kubernetes-version.ts';
import { exponential, labelText, type Registry } from '../../../lib/metrics.ts';
import type { Authorizer, AuthorizerAttributes } from '../interfaces/authorizer.ts';
import {
  type ImpersonatedUser,
  type ImpersonationMode,
  impersonateBy,
  impersonationModes,
  type Observe,
} from './impersonation-modes.ts';

const userHeader = 'impersonate-user';
const groupHeader = 'impersonate-group';
const uidHeader = 'impersonate-uid';
const extraPrefix = 'impersonate-extra-';

/** Fast check for Impersonate-* headers. */
export function wantsImpersonation(headers: Headers): boolean {
  for (const name in headers) if (name.startsWith('impersonate-')) return true;
  return false;
}

/** Clients send UTF-8, and Node gives one character for each byte of a header. */
const list = (value: string | readonly string[] | undefined): readonly string[] =>
  [value ?? []].flat().map((one) => Buffer.from(one, 'latin1').toString());

export interface Impersonated {
  readonly user: UserInfo;
  /** The constrained verb that allowed it ("impersonate:user-info"), for audit; absent in legacy mode. */
  readonly constraint?: string;
}

/** Number of users whose last successful mode is cached. */
const MAX_CACHED = 10_000;

/**
 * Applies Impersonate-* headers that the authorizer allows. Repeated headers must be arrays, as in node:http2;
 * node:http joins unknown headers with ", ", so its caller passes `headersDistinct`.
 * https://kubernetes.io/docs/reference/access-authn-authz/user-impersonation/
 * https://github.com/kubernetes/enhancements/tree/master/keps/sig-auth/5284-constrained-impersonation
 */
export class Impersonation {
  readonly #authorizer: Authorizer;
  readonly #metrics;
  readonly #modes: readonly ImpersonationMode[];
  /** Last successful mode by username, tried first. As in Kubernetes, this affects which denial is reported. */
  readonly #last = new Map<string, ImpersonationMode>();

  constructor(authorizer: Authorizer, registry?: Registry, minor = baselineMinor) {
    const isConstrained = isOnByDefault('ConstrainedImpersonation', minor);
    this.#modes = impersonationModes.filter(({ name }) => isConstrained || name === 'legacy');
    this.#authorizer = authorizer;
    this.#metrics = registry && metricsOf(registry);
  }

  /**
   * `attributes` describe the request as made by the authenticated user. Throws 403 if no mode allows the
   * impersonation, and 400 for groups, uid or extra without a user.
   */
  async impersonate(headers: Headers, attributes: AuthorizerAttributes): Promise<Impersonated> {
    const { user: requestor } = attributes;
    const wanted = wantedUser(headers);
    if (!wanted) return { user: requestor };
    const began = performance.now();
    const last = this.#last.get(requestor.name);
    const modes = last ? [last, ...this.#modes.filter((mode) => mode !== last)] : this.#modes;
    let first: unknown;
    for (const mode of modes) {
      if (!mode.applies(wanted, requestor)) continue;
      try {
        const observe = this.#metrics?.asked(mode.name);
        const user = await impersonateBy(mode, wanted, attributes, this.#authorizer, observe);
        if (mode !== last) this.#remember(requestor.name, mode);
        this.#metrics?.attempted(mode.name, 'allowed', began);
        return { user, ...(mode.name !== 'legacy' && { constraint: `impersonate:${mode.name}` }) };
      } catch (error) {
        first ??= error;
      }
    }
    this.#metrics?.attempted('', 'denied', began);
    throw first;
  }

  #remember(name: string, mode: ImpersonationMode): void {
    if (this.#last.size >= MAX_CACHED) {
      for (const oldest of this.#last.keys()) {
        this.#last.delete(oldest);
        break;
      }
    }
    this.#last.set(name, mode);
  }
}

/** Returns undefined if the headers request no impersonation. */
function wantedUser(headers: Headers): ImpersonatedUser | undefined {
  const name = list(headers[userHeader])[0] ?? '';
  const groups = list(headers[groupHeader]);
  const uid = list(headers[uidHeader])[0] ?? '';
  const extra: Record<string, string[]> = {};
  for (const header of Object.keys(headers)) {
    if (!header.startsWith(extraPrefix)) continue;
    const key = decodeKey(header.slice(extraPrefix.length));
    extra[key] = [...(Object.hasOwn(extra, key) ? (extra[key] ?? []) : []), ...list(headers[header])];
  }
  if (name !== '') return { name, uid, groups, extra };
  const keys = Object.keys(extra);
  if (groups.length === 0 && uid === '' && keys.length === 0) return undefined;
  const member = groups.length > 0 ? `[]string{${groups.map(quote).join(', ')}}` : '[]string(nil)';
  const entries = keys.map((key) => `${quote(key)}:[]string{${(extra[key] ?? []).map(quote).join(', ')}}`);
  const extras = entries.length > 0 ? `map[string][]string{${entries.join(', ')}}` : 'map[string][]string(nil)';
  throw errors.badRequest(
    `requested &user.DefaultInfo{Name:"", UID:${quote(uid)}, Groups:${member}, Extra:${extras}} without impersonating a user name`,
  );
}

const bounds = exponential(0.001, 2, 15);

function metricsOf(registry: Registry) {
  const prefix = 'apiserver_impersonation';
  const attempts = registry.counter(`${prefix}_attempts_total`, '[ALPHA] Impersonation attempts.');
  const took = registry.histogram(
    `${prefix}_attempts_duration_seconds`,
    '[ALPHA] Latency of impersonation attempts in seconds.',
    bounds,
  );
  const asked = registry.counter(
    `${prefix}_authorization_attempts_total`,
    '[ALPHA] Authorization checks made for impersonation.',
  );
  const askedFor = registry.histogram(
    `${prefix}_authorization_attempts_duration_seconds`,
    '[ALPHA] Latency of authorization checks for impersonation in seconds.',
    bounds,
  );
  return {
    attempted(mode: string, decision: 'allowed' | 'denied', began: number): void {
      const labels = labelText({ mode, decision });
      attempts.add(labels);
      took.observe(labels, (performance.now() - began) / 1000);
    },
    asked:
      (mode: string): Observe =>
      (allowed, seconds) => {
        const labels = labelText({ mode, decision: allowed ? 'allowed' : 'denied' });
        asked.add(labels);
        askedFor.observe(labels, seconds);
      },
  };
}

function decodeKey(key: string): string {
  try {
    return decodeURIComponent(key);
  } catch {
    return key;
  }
}
