import { createHash } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { TLSSocket } from 'node:tls';
import type { TokenReview, UserInfo } from '../../../kube/api/authentication/v1.gen.ts';
import type { SubjectAccessReview } from '../../../kube/api/authorization/v1.gen.ts';
import type { ResourceType } from '../../../kube/api/machinery/resource.ts';
import type { Client } from '../../../kube/client/client.ts';
import type { ClientCertificates } from '../../../kube/component-base/authentication/client-certificates.ts';
import { Connection } from '../../../kube/component-base/http/connection.ts';
import { quote } from '../../../kube/schema/messages/quote.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import { ExpiringMap } from '../../../lib/collections/expiring-map.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { HttpError } from './http-error.ts';

export const tokenreviews: ResourceType<TokenReview> = {
  group: 'authentication.k8s.io',
  version: 'v1',
  resource: 'tokenreviews',
  kind: 'TokenReview',
  namespaced: false,
};
const subjectaccessreviews: ResourceType<SubjectAccessReview> = {
  group: 'authorization.k8s.io',
  version: 'v1',
  resource: 'subjectaccessreviews',
  kind: 'SubjectAccessReview',
  namespaced: false,
};

export interface ServerAuthOptions {
  /** If absent, only bearer tokens authenticate. */
  readonly certificates?: ClientCertificates;
  /** May create TokenReviews and SubjectAccessReviews. */
  readonly client: Client;
  /** Absent for the server of another component, whose paths are authorized as non-resource URLs. */
  readonly nodeName?: string;
  readonly clock: Clock;
}

type Attributes = Pick<SubjectAccessReview['spec'], 'resourceAttributes' | 'nonResourceAttributes'>;

const TOKEN_TTL = 120_000;
const ALLOWED_TTL = 300_000;
const REFUSED_TTL = 30_000;
const MAX_CACHE_ENTRIES = 1024;
/** Bounds the TokenReviews that unauthenticated callers cause, so that they cannot starve the node's own requests. */
const MAX_CONCURRENT_REVIEWS = 32;

/**
 * Authenticates requests by client certificate or bearer token, and authorizes them with a SubjectAccessReview.
 * https://kubernetes.io/docs/reference/access-authn-authz/kubelet-authn-authz/
 */
export class ServerAuth {
  readonly #options: ServerAuthOptions;
  readonly #tokens: ExpiringMap<UserInfo | undefined>;
  readonly #decisions: ExpiringMap<boolean>;
  #reviewsInFlight = 0;

  constructor(options: ServerAuthOptions) {
    this.#options = options;
    this.#tokens = new ExpiringMap(options.clock, MAX_CACHE_ENTRIES);
    this.#decisions = new ExpiringMap(options.clock, MAX_CACHE_ENTRIES);
  }

  /** Rejects with HttpError. `verb` overrides the one derived from the method. */
  async check(request: IncomingMessage, path: string, verb = verbs[request.method ?? ''] ?? ''): Promise<void> {
    const user = this.#certificateUser(request) ?? (await this.#tokenUser(request));
    if (!user) throw new HttpError(401, 'Unauthorized');
    // The API server would allow it anyway, and administrators need the kubelet when that is down.
    if (user.groups?.includes('system:masters')) return;
    const { nodeName: name } = this.#options;
    if (name === undefined) {
      const what = `verb=${verb}, path=${quote(path)}`;
      if (await this.#allowed(user, { nonResourceAttributes: { verb, path } }, what)) return;
      throw new HttpError(403, `Forbidden (user=${user.username}, ${what})\n`);
    }
    const subresources = subresourcesOf(path);
    for (const subresource of subresources) {
      const resourceAttributes = { verb, group: '', version: 'v1', resource: 'nodes', subresource, name };
      const what = `verb=${verb}, resource=nodes, subresource=${quote(subresource)}`;
      if (await this.#allowed(user, { resourceAttributes }, what)) return;
    }
    throw new HttpError(
      403,
      `Forbidden (user=${user.username}, verb=${verb}, resource=nodes, subresource(s)=[${subresources.join(' ')}])\n`,
    );
  }

  async #tokenUser(request: IncomingMessage): Promise<UserInfo | undefined> {
    const token = /^Bearer +(\S+)$/i.exec(request.headers.authorization ?? '')?.[1];
    if (!token) return undefined;
    // Tokens themselves are not kept.
    const key = createHash('sha256').update(token).digest('base64');
    const known = this.#tokens.get(key);
    if (known) return known.value;
    if (this.#reviewsInFlight >= MAX_CONCURRENT_REVIEWS) throw new HttpError(429, 'Too Many Requests');
    this.#reviewsInFlight++;
    try {
      const { status } = await this.#options.client.resource(tokenreviews).create('', { spec: { token } });
      const user = status.authenticated ? status.user : undefined;
      this.#tokens.set(key, user, TOKEN_TTL);
      return user;
    } catch (error) {
      throw new HttpError(500, `Internal Error: ${messageOf(error)}`);
    } finally {
      this.#reviewsInFlight--;
    }
  }

  #certificateUser({ socket, headers }: IncomingMessage): UserInfo | undefined {
    if (!(socket instanceof TLSSocket)) return undefined;
    const { peerCertificate, verified, since: connected } = Connection.of(socket);
    const user = this.#options.certificates?.userOf({ headers, peerCertificate, verified, connected, path: '' });
    return typeof user === 'object'
      ? { username: user.name, uid: user.uid, groups: [...user.groups, 'system:authenticated'], extra: user.extra }
      : undefined;
  }

  /** `what` describes the attributes in error messages. */
  async #allowed(user: UserInfo, attributes: Attributes, what: string): Promise<boolean> {
    const key = JSON.stringify([user.username, user.groups, user.extra, attributes]);
    const known = this.#decisions.get(key);
    if (known) return known.value;
    try {
      const { status } = await this.#options.client.resource(subjectaccessreviews).create('', {
        spec: {
          user: user.username,
          groups: user.groups,
          uid: user.uid,
          extra: user.extra,
          ...attributes,
        },
      });
      this.#decisions.set(key, status.allowed, status.allowed ? ALLOWED_TTL : REFUSED_TTL);
      return status.allowed;
    } catch (error) {
      const why = messageOf(error);
      throw new HttpError(500, `Authorization error (user=${user.username}, ${what}): ${why}`);
    }
  }
}

const verbs: Readonly<Record<string, string>> = {
  GET: 'get',
  HEAD: 'get',
  POST: 'create',
  PUT: 'update',
  PATCH: 'patch',
  DELETE: 'delete',
};

/** The node subresources that authorize a path, most specific first. Any one is sufficient. */
function subresourcesOf(path: string): string[] {
  const under = (prefix: string) => path === prefix || path.startsWith(`${prefix}/`);
  if (under('/stats')) return ['stats'];
  if (under('/metrics')) return ['metrics'];
  if (under('/logs')) return ['log'];
  if (under('/checkpoint')) return ['checkpoint'];
  // Kubernetes takes only "statusz", which no default role grants, so the API server could not proxy to the page.
  if (under('/statusz')) return ['statusz', 'proxy'];
  if (under('/flagz')) return ['configz'];
  if (under('/pods') || under('/runningpods')) return ['pods', 'proxy'];
  if (under('/configz')) return ['configz', 'proxy'];
  if (under('/healthz')) return ['healthz', 'proxy'];
  return ['proxy'];
}
