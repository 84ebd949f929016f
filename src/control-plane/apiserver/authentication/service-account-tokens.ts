import {
  createHash,
  createPrivateKey,
  createPublicKey,
  type KeyObject,
  randomUUID,
  sign,
  verify as verifySignature,
} from 'node:crypto';
import { defaultIssuer } from '../../../kube/component-base/authentication/default-issuer.ts';
import type { UserInfo } from '../../../kube/component-base/authentication/user.ts';
import {
  extraKeys,
  serviceAccountGroups,
  serviceAccountUsername,
} from '../../../kube/component-base/authentication/users.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import { jsonParse } from '../../../lib/json-parse.ts';
import type { Registry } from '../../../lib/metrics.ts';
import { type TokenAuthenticator, TokenError, type TokenOwner } from '../interfaces/token-authenticator.ts';
import type { Identity, NameAndUid } from './identity.ts';
import {
  type LegacyClaims,
  type LegacyTokenReaders,
  LegacyTokens,
  legacyClaims,
  legacyIssuer,
  readLegacyClaims,
} from './legacy-tokens.ts';

/** Live lookups; undefined if the object does not exist. */
export interface TokenReaders extends LegacyTokenReaders {
  pod(namespace: string, name: string): Identity | undefined;
  node(name: string): Identity | undefined;
}

export interface ServiceAccountTokenOptions {
  /** --service-account-issuer. New tokens use the first; all are accepted. Default: `defaultIssuer`. */
  readonly issuers?: readonly string[];
  /** --api-audiences; default: the issuers. */
  readonly audiences?: readonly string[];
  /** PEM private key: RSA, ECDSA or ML-DSA. */
  readonly signingKey: string;
  /** --service-account-key-file: more public or private PEM keys to verify with. Each text may hold several. */
  readonly verificationKeys?: readonly string[];
  /** --service-account-jwks-uri. */
  readonly jwksUri?: string;
  readonly readers: TokenReaders;
  /** Called when a legacy token is used and its last-used label is not `today` ("2026-01-31"). */
  readonly usedSecret?: (namespace: string, name: string, today: string) => void;
  readonly clock: Pick<Clock, 'now'>;
  readonly registry?: Registry;
}

/** A pod's node. There is no uid if the Node does not exist. */
export interface NodeClaim {
  readonly name: string;
  readonly uid?: string;
}

export interface TokenSpec {
  readonly namespace: string;
  readonly serviceAccount: NameAndUid;
  /** If empty, the API server's audiences. */
  readonly audiences: readonly string[];
  readonly expirationSeconds: number;
  readonly pod?: NameAndUid;
  readonly secret?: NameAndUid;
  readonly node?: NodeClaim;
  /** For extended tokens: seconds after which a use counts as stale. */
  readonly warnAfterSeconds?: number;
}

interface Claims {
  readonly aud: readonly string[];
  readonly exp: number;
  readonly iat: number;
  readonly nbf: number;
  readonly jti: string;
  readonly sub: string;
  readonly private: {
    readonly namespace: string;
    readonly serviceAccount: NameAndUid;
    readonly pod?: NameAndUid;
    readonly secret?: NameAndUid;
    readonly node?: NodeClaim;
    /** Seconds. */
    readonly warnAfter?: number;
  };
  /** Shared by all requests with the token, because per-user caches are keyed by object identity. */
  readonly user: UserInfo;
}

/** Allowed clock skew in seconds, for deletion timestamps and `nbf`. */
const leeway = 60;
/** Size of the cache of verified signatures. The oldest entry is evicted first. */
const cacheSize = 4_000;
/** Longer tokens are ignored. Issued ones have about 1,300 characters. */
const longestToken = 16_384;

interface Key {
  readonly id: string;
  readonly algorithm: string;
  readonly digest: string | null;
  readonly publicKey: KeyObject;
}

interface KeyRing {
  readonly signingKey: KeyObject;
  readonly own: Key;
  /** All that verify, by ID. */
  readonly keys: ReadonlyMap<string, Key>;
}

/**
 * Issues and validates service account tokens: JWTs bound to a service account and optionally to a pod, Secret or node
 * (https://kubernetes.io/docs/reference/access-authn-authz/service-accounts-admin/).
 */
export class ServiceAccountTokens implements TokenAuthenticator {
  readonly issuer: string;
  readonly issuers: readonly string[];
  readonly audiences: readonly string[];
  readonly #verificationKeys: readonly string[];
  #ring: KeyRing;
  readonly #readers: TokenReaders;
  readonly #clock: Pick<Clock, 'now'>;
  readonly #jwksUri: string | undefined;
  readonly #legacy: LegacyTokens;
  readonly #metrics: ReturnType<typeof metricsOf> | undefined;
  readonly #checked = new Map<string, Claims | LegacyClaims>();

  constructor(options: ServiceAccountTokenOptions) {
    this.issuers = options.issuers?.length ? options.issuers : [defaultIssuer];
    this.issuer = this.issuers[0] ?? defaultIssuer;
    this.audiences = options.audiences?.length ? options.audiences : this.issuers;
    this.#readers = options.readers;
    this.#clock = options.clock;
    this.#metrics = options.registry && metricsOf(options.registry);
    this.#jwksUri = options.jwksUri;
    this.#legacy = new LegacyTokens(options);
    this.#verificationKeys = options.verificationKeys ?? [];
    this.#ring = keyRingOf(options.signingKey, this.#verificationKeys);
  }

  /** Replaces the signing key. Tokens of the former one are refused, unless it is `previous` or a verification key. */
  setSigningKey(signingKey: string, previous = ''): void {
    this.#ring = keyRingOf(signingKey, [previous, ...this.#verificationKeys]);
    this.#checked.clear();
  }

  /** Whether this is a token of the cluster's issuer that no trusted key has signed. */
  isUntrusted(token: string): boolean {
    try {
      this.#verified(token);
      return false;
    } catch {
      return true;
    }
  }

  /** Returns a signed token, its expiry in seconds since the epoch, and its credential ID. */
  issue(spec: TokenSpec): { token: string; expires: number; id: string } {
    const now = Math.floor(this.#clock.now() / 1000);
    const expires = now + spec.expirationSeconds;
    const { namespace, serviceAccount, node, pod, secret } = spec;
    const jti = randomUUID();
    const claims = {
      aud: spec.audiences.length ? spec.audiences : this.audiences,
      exp: expires,
      iat: now,
      iss: this.issuer,
      jti,
      'kubernetes.io': {
        namespace,
        ...(node && { node }),
        ...(pod && { pod }),
        ...(secret && { secret }),
        serviceaccount: serviceAccount,
        ...(spec.warnAfterSeconds !== undefined && { warnafter: now + spec.warnAfterSeconds }),
      },
      nbf: now,
      sub: serviceAccountUsername(namespace, serviceAccount.name),
    };
    return { token: this.#signed(claims), expires, id: `JTI=${jti}` };
  }

  #signed(claims: object): string {
    const { own, signingKey } = this.#ring;
    const content = `${encode({ alg: own.algorithm, kid: own.id })}.${encode(claims)}`;
    const signature = sign(own.digest, Buffer.from(content), { key: signingKey, dsaEncoding: 'ieee-p1363' });
    return `${content}.${signature.toString('base64url')}`;
  }

  /** Issues the token of a kubernetes.io/service-account-token Secret, valid as long as the Secret exists. */
  issueLegacy(namespace: string, account: NameAndUid, secretName: string): string {
    return this.#signed(legacyClaims(namespace, account, secretName));
  }

  /** See TokenAuthenticator. Throws a TokenError for an invalid token of this issuer. */
  authenticateToken(token: string, audiences: readonly string[]): TokenOwner | undefined {
    const claims = this.#verified(token);
    if (!claims) return undefined;
    const legacy = 'secretName' in claims;
    // A token without audiences is valid only for the API server.
    const own = legacy || claims.aud.length === 0 ? this.audiences : claims.aud;
    if (own === this.audiences) this.#metrics?.legacy.add('');
    const matching = audiences.filter((audience) => own.includes(audience));
    if (matching.length === 0)
      throw new TokenError(
        `token audiences [${quoted(own)}] is invalid for the target audiences [${quoted(audiences)}]`,
      );
    if (legacy) return { user: this.#legacy.user(claims, token), audiences: matching };
    this.#checkAlive(claims);
    return { user: claims.user, audiences: matching };
  }

  #verified(token: string): Claims | LegacyClaims | undefined {
    if (token.length > longestToken) return undefined;
    const cached = this.#checked.get(token);
    if (cached) return cached;
    const parts = token.split('.');
    const [header = '', payload = '', signature = ''] = parts;
    if (parts.length !== 3) return undefined;
    const body = record(decode(payload));
    if (typeof body?.iss !== 'string') return undefined;
    if (body.iss !== legacyIssuer && !this.issuers.includes(body.iss)) return undefined;
    const { alg, kid } = record(decode(header)) ?? {};
    const content = Buffer.from(`${header}.${payload}`);
    const bytes = Buffer.from(signature, 'base64url');
    const named = typeof kid === 'string' ? this.#ring.keys.get(kid) : undefined;
    const candidates = kid === undefined ? [...this.#ring.keys.values()] : named ? [named] : [];
    const good = candidates.some(
      ({ algorithm, digest, publicKey }) =>
        alg === algorithm && verifySignature(digest, content, { key: publicKey, dsaEncoding: 'ieee-p1363' }, bytes),
    );
    if (!good) throw new TokenError('failed to verify signature');
    const claims = body.iss === legacyIssuer ? readLegacyClaims(body) : claimsOf(body);
    if (this.#checked.size >= cacheSize) {
      for (const oldest of this.#checked.keys()) {
        this.#checked.delete(oldest);
        break;
      }
    }
    this.#checked.set(token, claims);
    return claims;
  }

  #checkAlive(claims: Claims): void {
    const now = Math.floor(this.#clock.now() / 1000);
    if (now > claims.exp) throw new TokenError('service account token has expired');
    if (now + leeway < claims.nbf) throw new TokenError('service account token is not valid yet');
    if (now + leeway < claims.iat) throw new TokenError('service account token is issued in the future');
    const { namespace, serviceAccount, pod, secret, node, warnAfter } = claims.private;
    const long = (live: Identity) => live.deleted !== undefined && live.deleted / 1000 < now - leeway;
    const account = this.#readers.serviceAccount(namespace, serviceAccount.name);
    if (!account) throw new TokenError(`serviceaccounts ${JSON.stringify(serviceAccount.name)} not found`);
    if (account.uid !== serviceAccount.uid)
      throw new TokenError(`service account UID (${account.uid}) does not match claim (${serviceAccount.uid})`);
    if (long(account)) throw new TokenError(`service account ${namespace}/${serviceAccount.name} has been deleted`);
    const check = (kind: string, claim: NodeClaim, live: Identity | undefined) => {
      if (!live) throw new TokenError('service account token has been invalidated');
      if (live.uid !== claim.uid) {
        const words = `does not match service account ${kind} ref claim (${claim.uid ?? ''})`;
        throw new TokenError(`${kind} UID (${live.uid}) ${words}`);
      }
      if (long(live)) throw new TokenError('service account token has been invalidated');
    };
    if (secret) check('secret', secret, this.#readers.secret(namespace, secret.name));
    if (pod) check('pod', pod, this.#readers.pod(namespace, pod.name));
    // The node claim of a pod-bound token is informational. Only a node-bound token needs the node to exist.
    if (node && !pod) check('node', node, this.#readers.node(node.name));
    if (warnAfter !== undefined && this.#metrics) this.#metrics[now > warnAfter ? 'stale' : 'valid'].add('');
  }

  /**
   * /.well-known/openid-configuration. `keysUrl` ("https://HOST:PORT/openid/v1/jwks") is the jwks_uri unless
   * --service-account-jwks-uri overrides it.
   */
  openIdConfiguration(keysUrl: string): object {
    return {
      issuer: this.issuer,
      jwks_uri: this.#jwksUri ?? keysUrl,
      response_types_supported: ['id_token'],
      subject_types_supported: ['public'],
      id_token_signing_alg_values_supported: [
        ...new Set([...this.#ring.keys.values()].map((key) => key.algorithm)),
      ].sort(),
    };
  }

  /** /openid/v1/jwks, served as application/jwk-set+json. */
  keySet(): object {
    return {
      keys: [...this.#ring.keys.values()].map(({ id, algorithm, publicKey }) => {
        const { kty, ...numbers } = publicKey.export({ format: 'jwk' });
        return { use: 'sig', kty, kid: id, alg: algorithm, ...numbers };
      }),
    };
  }
}

/** Splits PEM text into blocks, skipping EC PARAMETERS. */
export const pemBlocks = (text: string): string[] =>
  (text.match(/-----BEGIN ([A-Z0-9 ]+)-----[\s\S]*?-----END \1-----/g) ?? []).filter(
    (block) => !block.startsWith('-----BEGIN EC PARAMETERS'),
  );

function keyRingOf(signingKey: string, others: readonly string[]): KeyRing {
  const own = keyOf(createPublicKey(signingKey));
  const all = [own, ...others.flatMap(pemBlocks).map((pem) => keyOf(createPublicKey(pem)))];
  return { signingKey: createPrivateKey(signingKey), own, keys: new Map(all.map((key) => [key.id, key])) };
}

/** By curve, or else by key type. */
const algorithms: Readonly<Record<string, Pick<Key, 'algorithm' | 'digest'>>> = {
  rsa: { algorithm: 'RS256', digest: 'sha256' },
  prime256v1: { algorithm: 'ES256', digest: 'sha256' },
  secp384r1: { algorithm: 'ES384', digest: 'sha384' },
  secp521r1: { algorithm: 'ES512', digest: 'sha512' },
  'ml-dsa-44': { algorithm: 'ML-DSA-44', digest: null },
  'ml-dsa-65': { algorithm: 'ML-DSA-65', digest: null },
  'ml-dsa-87': { algorithm: 'ML-DSA-87', digest: null },
};

function keyOf(publicKey: KeyObject): Key {
  const type = publicKey.asymmetricKeyDetails?.namedCurve ?? publicKey.asymmetricKeyType ?? 'unknown';
  const signature = algorithms[type];
  if (!signature)
    throw new Error(`service account keys must be RSA, P-256, P-384, P-521 or, from Node.js 24.7, ML-DSA, not ${type}`);
  const id = createHash('sha256')
    .update(publicKey.export({ type: 'spki', format: 'der' }))
    .digest('base64url');
  return { id, ...signature, publicKey };
}

function userOf(claims: Omit<Claims, 'user'>): UserInfo {
  const { namespace, serviceAccount, pod, node } = claims.private;
  return {
    name: serviceAccountUsername(namespace, serviceAccount.name),
    uid: serviceAccount.uid,
    groups: serviceAccountGroups(namespace),
    extra: {
      [extraKeys.credentialId]: [`JTI=${claims.jti}`],
      ...(node && { [extraKeys.nodeName]: [node.name] }),
      ...(node?.uid !== undefined && { [extraKeys.nodeUid]: [node.uid] }),
      ...(pod && { [extraKeys.podName]: [pod.name], [extraKeys.podUid]: [pod.uid] }),
    },
  };
}

function metricsOf(registry: Registry) {
  return {
    legacy: registry.counter(
      'serviceaccount_legacy_tokens_total',
      '[ALPHA] Uses of legacy service account tokens, which have no audience.',
    ),
    stale: registry.counter(
      'serviceaccount_stale_tokens_total',
      '[ALPHA] Uses of stale projected service account tokens.',
    ),
    valid: registry.counter(
      'serviceaccount_valid_tokens_total',
      '[ALPHA] Uses of valid projected service account tokens.',
    ),
  };
}

const quoted = (list: readonly string[]): string => list.map((text) => JSON.stringify(text)).join(' ');
const encode = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url');

function decode(part: string): unknown {
  try {
    return jsonParse(Buffer.from(part, 'base64url').toString('utf8'));
  } catch {
    return undefined;
  }
}

function record(value: unknown): Readonly<Record<string, unknown>> | undefined {
  return typeof value === 'object' && value !== null && !Array.isArray(value) ? { ...value } : undefined;
}

/** Reads the claims of a verified token. They are still validated, since another signer may share the key. */
function claimsOf(body: Readonly<Record<string, unknown>>): Claims {
  const wrong = () => new TokenError('service account token has malformed claims');
  const text = (value: unknown): string => {
    if (typeof value !== 'string') throw wrong();
    return value;
  };
  const number = (value: unknown): number => {
    if (typeof value !== 'number') throw wrong();
    return value;
  };
  const nodeOf = (value: unknown): NodeClaim | undefined => {
    const object = record(value);
    return object && { name: text(object.name), ...(object.uid !== undefined && { uid: text(object.uid) }) };
  };
  const named = (value: unknown): NameAndUid | undefined => {
    const object = record(value);
    return object && { name: text(object.name), uid: text(object.uid) };
  };
  const kubernetes = record(body['kubernetes.io']);
  const serviceAccount = named(kubernetes?.serviceaccount);
  if (!kubernetes || !serviceAccount) throw wrong();
  const namespace = text(kubernetes.namespace);
  const sub = text(body.sub);
  if (sub !== serviceAccountUsername(namespace, serviceAccount.name)) throw wrong();
  const claims = {
    aud: (Array.isArray(body.aud) ? body.aud : body.aud === undefined ? [] : [body.aud]).map(text),
    exp: number(body.exp),
    iat: number(body.iat),
    nbf: number(body.nbf),
    jti: text(body.jti),
    sub,
    private: {
      namespace,
      serviceAccount,
      pod: named(kubernetes.pod),
      secret: named(kubernetes.secret),
      node: nodeOf(kubernetes.node),
      ...(kubernetes.warnafter !== undefined && { warnAfter: number(kubernetes.warnafter) }),
    },
  };
  return { ...claims, user: userOf(claims) };
}
