import { type ApiError, errors } from '../../../kube/api/machinery/errors.ts';
import type { ClientCertificates } from '../../../kube/component-base/authentication/client-certificates.ts';
import type { Credentials, Headers } from '../../../kube/component-base/authentication/credentials.ts';
import type { UserInfo } from '../../../kube/component-base/authentication/user.ts';
import { anonymousUser, asAuthenticated } from '../../../kube/component-base/authentication/users.ts';
import { deniedBy } from '../interfaces/denial.ts';
import { type TokenAuthenticator, TokenError, type TokenOwner } from '../interfaces/token-authenticator.ts';
import type { RevokedNodes } from './revoked-nodes.ts';

export interface AuthenticatorOptions {
  /** The union of all bearer token authenticators. */
  readonly tokens?: TokenAuthenticator;
  /** --api-audiences. */
  readonly audiences: readonly string[];
  /** If absent, client certificates do not authenticate. */
  readonly certificates?: ClientCertificates;
  readonly revokedNodes?: RevokedNodes;
  /** By default, requests without credentials are system:anonymous on every path. */
  readonly anonymous?: AnonymousOptions;
  /** Called with the reason for an authentication failure, which never contains the credentials. */
  readonly refused?: (why: string) => void;
}

/** --anonymous-auth, or `anonymous` of an AuthenticationConfiguration. */
export interface AnonymousOptions {
  readonly enabled: boolean;
  /** Paths that allow anonymous requests. Default: all. */
  readonly paths?: ReadonlySet<string>;
}

/**
 * Authenticates a request, synchronously if possible. Returns undefined if it has no credentials and anonymous requests
 * are off. Throws or rejects with 401 for invalid credentials, unless other credentials of the request are valid (a
 * client certificate with a stale token).
 */
export type Authenticate = (credentials: Credentials) => UserInfo | undefined | Promise<UserInfo | undefined>;

/** https://kubernetes.io/docs/reference/access-authn-authz/authentication/ */
export function createAuthenticator(options: AuthenticatorOptions): Authenticate {
  const { tokens, audiences, certificates, revokedNodes, anonymous, refused } = options;
  const refusal = (error: unknown) => {
    if (!(error instanceof TokenError)) throw error;
    refused?.(error.message);
    return unauthorized(error.message);
  };
  const userOf = ({ user }: TokenOwner) => {
    if (revokedNodes?.refusesOwner(user)) throw unauthorized(RETIRED);
    return asAuthenticated(user);
  };
  const later = async (pending: Promise<TokenOwner | undefined>): Promise<UserInfo> => {
    const owner = await pending.catch((error) => {
      throw refusal(error);
    });
    if (owner) return userOf(owner);
    throw unauthorized(UNKNOWN_TOKEN);
  };
  return (credentials) => {
    const { headers, path } = credentials;
    const certified = revokedNodes?.refusesCertificate(credentials.peerCertificate)
      ? RETIRED
      : certificates?.userOf(credentials);
    if (typeof certified === 'object') return asAuthenticated(certified);
    const token = bearerToken(headers);
    if (token !== undefined && tokens) {
      try {
        const owner = tokens.authenticateToken(token, audiences);
        if (owner instanceof Promise) return later(owner);
        if (owner) return userOf(owner);
      } catch (error) {
        throw refusal(error);
      }
    }
    if (token !== undefined) throw unauthorized(UNKNOWN_TOKEN);
    if (certified !== undefined) throw unauthorized(certified);
    if (anonymous && (!anonymous.enabled || anonymous.paths?.has(path) === false)) return undefined;
    return anonymousUser;
  };
}

const RETIRED = 'the credentials are those of a node that was retired';
const UNKNOWN_TOKEN = 'the bearer token was not recognized by any authenticator';

/** `why` goes to the denial log, not to the client. */
const unauthorized = (why: string): ApiError => deniedBy(errors.unauthorized(), { by: 'authenticator', why });

const list = (value: string | readonly string[] | undefined): readonly string[] =>
  value === undefined ? [] : typeof value === 'string' ? [value] : value;

/** Prefix of the WebSocket subprotocol in which browsers send a bearer token. */
export const tokenProtocol = 'base64url.bearer.authorization.k8s.io.';

/** The token of `Authorization: Bearer`; browsers, which cannot set it on a WebSocket, send it as a subprotocol. */
export function bearerToken(headers: Headers): string | undefined {
  const authorization = list(headers.authorization)[0]?.trim();
  if (authorization) {
    const [scheme = '', token] = authorization.split(' ', 3);
    return scheme.toLowerCase() === 'bearer' && token ? token : undefined;
  }
  for (const protocol of list(headers['sec-websocket-protocol']).flatMap((value) => value.split(','))) {
    const text = protocol.trim();
    if (text.startsWith(tokenProtocol))
      return Buffer.from(text.slice(tokenProtocol.length), 'base64url').toString('utf8');
  }
  return undefined;
}
