import type { ApiError } from '../../../kube/api/machinery/errors.ts';
import type { UserInfo } from '../../../kube/component-base/authentication/user.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import type { Logger } from '../../../lib/log.ts';
import type { Exchange } from '../http/transport/exchange.ts';
import type { RequestInfo } from '../http/transport/request-info.ts';
import { type Denial, denialOf } from '../interfaces/denial.ts';
import { auditIdOf } from './audit-id.ts';
import { type AuditEvent, eventJson, responseStatus } from './event.ts';
import type { LineSink } from './log-backend.ts';
import { sourceIPs } from './source-ips.ts';

/** Skiff's own audit annotations for denied requests. */
export const denialAnnotations = {
  /** "authenticator", "authorizer", "admission plugin", "limit". */
  by: 'refusal.skiff.dev/by',
  /** Name of the plugin. */
  plugin: 'refusal.skiff.dev/plugin',
  /** Why the credentials were rejected. */
  why: 'refusal.skiff.dev/why',
  /** API Priority and Fairness classification. */
  flowSchema: 'refusal.skiff.dev/flow-schema',
  priorityLevel: 'refusal.skiff.dev/priority-level',
  /** The user that the request tried to impersonate. */
  impersonates: 'refusal.skiff.dev/impersonates',
  /** The authorizer attributes, as JSON. */
  asked: 'refusal.skiff.dev/asked',
} as const;

/** Rate limit of the log; further denials are dropped. */
const MAX_PER_SECOND = 100;

export interface DeniedRequest {
  readonly exchange: Exchange;
  readonly info: RequestInfo;
  /** The authenticated user, if any. */
  readonly requestor: UserInfo | undefined;
  /** The user after impersonation. */
  readonly user: UserInfo | undefined;
  readonly noted: Readonly<Record<string, string>>;
}

/**
 * Logs denied requests for `skiff explain denied`, as audit events with the reasons that clients do not get. Allowed
 * requests cost nothing.
 */
export class DenialLog {
  readonly #lines: LineSink;
  readonly #clock: Clock;
  readonly #log: Logger;
  #second = 0;
  #inSecond = 0;

  constructor(lines: LineSink, clock: Clock, log: Logger) {
    this.#lines = lines;
    this.#clock = clock;
    this.#log = log;
  }

  /** Logs the request if `error` is a denial, as opposed to an invalid request. */
  note(request: DeniedRequest, error: ApiError): void {
    const refusal = denialOf(error);
    if (!isDenial(error, refusal)) return;
    const now = this.#clock.now();
    const second = Math.floor(now / 1000);
    if (second !== this.#second) {
      this.#second = second;
      this.#inSecond = 0;
    }
    if (++this.#inSecond > MAX_PER_SECOND) return;
    this.#lines
      .write(Buffer.from(`${eventJson(eventOf(request, error, refusal, now))}\n`))
      .catch((failure: unknown) => this.#log.error({ err: failure }, 'Failed to write to the denied request log'));
  }

  close(): Promise<void> {
    return this.#lines.close();
  }
}

function isDenial(error: ApiError, refusal: Denial | undefined): boolean {
  const { code } = error;
  if (code === 401 || code === 403 || code === 429 || refusal?.by === 'memory') return true;
  return refusal?.by === 'admission plugin' && code !== 404 && code < 500;
}

function eventOf(
  { exchange, info, requestor, user, noted }: DeniedRequest,
  error: ApiError,
  refusal: Denial | undefined,
  now: number,
): AuditEvent {
  const { resource, namespace, name, group: apiGroup, version: apiVersion, subresource } = info;
  return {
    level: 'Metadata',
    auditID: auditIdOf(exchange),
    stage: error.code === 401 ? 'ResponseStarted' : 'ResponseComplete',
    requestURI: exchange.url.slice(0, 2048),
    verb: info.verb,
    user: requestor,
    impersonatedUser: user === requestor ? undefined : user,
    sourceIPs: sourceIPs(exchange),
    userAgent: (exchange.headers['user-agent'] ?? '').slice(0, 256),
    objectRef: info.isResource
      ? { resource, namespace, name, uid: '', apiGroup, apiVersion, resourceVersion: '', subresource }
      : undefined,
    responseStatus: responseStatus(error.status),
    requestObject: undefined,
    responseObject: undefined,
    received: now,
    at: now,
    annotations: { ...noted, ...reasonAnnotations(error, refusal), ...impersonation(exchange) },
  };
}

function impersonation({ headers }: Exchange): Record<string, string> {
  const wanted = headers['impersonate-user'];
  return wanted ? { [denialAnnotations.impersonates]: Buffer.from(String(wanted), 'latin1').toString() } : {};
}

function reasonAnnotations(error: ApiError, refusal: Denial | undefined): Record<string, string> {
  const { by, plugin, why, asked, flowSchema, priorityLevel } = denialAnnotations;
  switch (refusal?.by) {
    case 'authenticator':
      return { [by]: refusal.by, [why]: refusal.why };
    case 'authorizer': {
      const { user, ...rest } = refusal.attributes;
      const attributes = Object.fromEntries(Object.entries(rest).filter(([, value]) => value !== ''));
      return {
        [by]: refusal.by,
        'authorization.k8s.io/decision': 'forbid',
        'authorization.k8s.io/reason': refusal.reason,
        [asked]: JSON.stringify({ user: { name: user.name, groups: user.groups }, ...attributes }),
      };
    }
    case 'admission plugin':
      return { [by]: refusal.by, [plugin]: refusal.plugin };
    case 'memory':
      return { [by]: refusal.by };
    case 'limit':
      return {
        [by]: refusal.by,
        ...(refusal.flowSchema && { [flowSchema]: refusal.flowSchema }),
        ...(refusal.priorityLevel && { [priorityLevel]: refusal.priorityLevel }),
      };
    default:
      return error.code === 401 ? { [by]: 'authenticator' } : {};
  }
}
