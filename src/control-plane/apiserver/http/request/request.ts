import { ApiError, errors } from '../../../../kube/api/machinery/errors.ts';
import type { UserInfo } from '../../../../kube/component-base/authentication/user.ts';
import type { Span } from '../../../../kube/component-base/tracing/tracer.ts';
import type { Claim } from '../../../../lib/memory/memory-budget.ts';
import type { AuditRecord } from '../../audit/record.ts';
import { type AuditAnnotations, DeferredAnnotations } from '../../interfaces/audit-annotations.ts';
import type { AuthorizerAttributes } from '../../interfaces/authorizer.ts';
import type { RequestContext } from '../../interfaces/core.ts';
import type { Exchange } from '../transport/exchange.ts';
import type { RequestInfo } from '../transport/request-info.ts';
import { respondNoSuchPath } from './response.ts';
import type { RequestTiming } from './timing.ts';
import { Warnings } from './warnings.ts';

/** An authenticated request. It doubles as the core's RequestContext, so that nothing is copied. */
export class Request implements RequestContext {
  readonly exchange: Exchange;
  readonly info: RequestInfo;
  readonly query: URLSearchParams | undefined;
  readonly user: UserInfo;
  readonly userAgent: string;
  readonly timing: RequestTiming;
  /** Set if the audit policy records the request. */
  readonly observer: AuditRecord | undefined;
  /** The resource and subresource are served. */
  known = false;
  /** A 404 is a Status below a served group. */
  notFoundAsStatus = false;
  /** Set while tracing is configured. */
  span: Span | undefined;
  /** From 1.38 it is one elsewhere too, with the text of earlier versions as its message. */
  noSuchPageAsStatus = false;
  #warnings: Warnings | undefined;
  #collected: DeferredAnnotations | undefined;

  constructor(
    exchange: Exchange,
    info: RequestInfo,
    query: URLSearchParams | undefined,
    user: UserInfo,
    timing: RequestTiming,
    observer?: AuditRecord,
  ) {
    this.exchange = exchange;
    this.info = info;
    this.query = query;
    this.user = user;
    this.timing = timing;
    this.observer = observer;
    this.userAgent = utf8(exchange.headers['user-agent'] ?? '');
  }

  get signal(): AbortSignal {
    return this.exchange.signal;
  }

  get claim(): Claim {
    return this.exchange.claim;
  }

  get warnings(): readonly string[] {
    return this.#warnings?.messages ?? [];
  }

  warn(message: string): void {
    this.#warnings ??= new Warnings();
    this.#warnings.add(message);
  }

  /** For an unaudited request, annotations are kept for the denial log. */
  get audit(): AuditAnnotations {
    if (this.observer) return this.observer;
    this.#collected ??= new DeferredAnnotations();
    return this.#collected;
  }

  /** The annotations from policies and webhooks, for an unaudited request. */
  get noted(): Readonly<Record<string, string>> {
    return this.#collected?.at('Metadata') ?? {};
  }

  notFound(): void {
    if (this.notFoundAsStatus) throw errors.notFoundPath();
    if (this.noSuchPageAsStatus)
      throw new ApiError({
        kind: 'Status',
        apiVersion: 'v1',
        metadata: {},
        status: 'Failure',
        message: '404 page not found',
        reason: 'NotFound',
        code: 404,
      });
    respondNoSuchPath(this.exchange);
  }

  attributes(verb = this.info.verb): AuthorizerAttributes {
    const { info } = this;
    return {
      user: this.user,
      verb,
      group: info.group,
      version: info.version,
      resource: info.resource,
      subresource: info.subresource,
      namespace: info.namespace,
      name: info.name,
      path: info.path,
    };
  }
}

/** Node decodes header bytes as Latin-1. */
const utf8 = (header: string): string =>
  /[\x80-\xff]/.test(header) ? Buffer.from(header, 'latin1').toString() : header;
