import { timingSafeEqual } from 'node:crypto';
import { invalidSinceLabel, lastUsedLabel } from '../../../kube/api/helpers/legacy-tokens.ts';
import { REPLACED_TOKEN_ANNOTATION, tokenHash } from '../../../kube/component-base/authentication/replaced-token.ts';
import type { UserInfo } from '../../../kube/component-base/authentication/user.ts';
import { serviceAccountGroups, serviceAccountUsername } from '../../../kube/component-base/authentication/users.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import type { Registry } from '../../../lib/metrics.ts';
import { TokenError } from '../interfaces/token-authenticator.ts';
import type { Identity, NameAndUid } from './identity.ts';

/** The Secret that a legacy token is bound to. */
export interface SecretIdentity extends Identity {
  readonly token?: string;
  readonly annotations?: Readonly<Record<string, string>>;
  readonly labels?: Readonly<Record<string, string>>;
}

export interface AccountIdentity extends Identity {
  /** Secrets that the ServiceAccount lists, which marks them as auto-generated. */
  readonly secrets?: readonly string[];
}

export interface LegacyTokenReaders {
  serviceAccount(namespace: string, name: string): AccountIdentity | undefined;
  secret(namespace: string, name: string): SecretIdentity | undefined;
}

export interface LegacyTokensOptions {
  readonly readers: LegacyTokenReaders;
  readonly usedSecret?: (namespace: string, name: string, today: string) => void;
  readonly clock: Pick<Clock, 'now'>;
  readonly registry?: Registry;
}

export interface LegacyClaims {
  readonly namespace: string;
  readonly account: NameAndUid;
  readonly secretName: string;
}

export const legacyIssuer = 'kubernetes/serviceaccount';
const DAY = 86_400_000;

const names = {
  namespace: 'kubernetes.io/serviceaccount/namespace',
  secret: 'kubernetes.io/serviceaccount/secret.name',
  account: 'kubernetes.io/serviceaccount/service-account.name',
  uid: 'kubernetes.io/serviceaccount/service-account.uid',
} as const;

export const legacyClaims = (namespace: string, account: NameAndUid, secretName: string): object => ({
  iss: legacyIssuer,
  [names.namespace]: namespace,
  [names.secret]: secretName,
  [names.account]: account.name,
  [names.uid]: account.uid,
  sub: serviceAccountUsername(namespace, account.name),
});

/** Reads the claims of a verified token. Throws a TokenError if one is missing. */
export function readLegacyClaims(body: Readonly<Record<string, unknown>>): LegacyClaims {
  const text = (key: string, what: string): string => {
    const value = body[key];
    if (typeof value !== 'string' || value === '') throw new TokenError(`${what} claim is missing`);
    return value;
  };
  const sub = text('sub', 'sub');
  const namespace = text(names.namespace, 'namespace');
  const secretName = text(names.secret, 'secretName');
  const name = text(names.account, 'serviceAccountName');
  const uid = text(names.uid, 'serviceAccountUID');
  if (sub !== serviceAccountUsername(namespace, name)) throw new TokenError('sub claim is invalid');
  return { namespace, account: { name, uid }, secretName };
}

/**
 * Secret-based service account tokens, which do not expire.
 * https://kubernetes.io/docs/reference/access-authn-authz/service-accounts-admin/#auto-generated-legacy-serviceaccount-token-clean-up
 */
export class LegacyTokens {
  readonly #options: LegacyTokensOptions;
  readonly #metrics;

  constructor(options: LegacyTokensOptions) {
    this.#options = options;
    this.#metrics = options.registry && metricsOf(options.registry);
  }

  /** The user of a verified token. Throws a TokenError if the Secret or ServiceAccount no longer matches. */
  user({ namespace, account, secretName }: LegacyClaims, token: string): UserInfo {
    const { readers } = this.#options;
    const secret = readers.secret(namespace, secretName);
    if (!secret || secret.deleted !== undefined) throw new TokenError('Token has been invalidated');
    const isReplaced = () => secret.annotations?.[REPLACED_TOKEN_ANNOTATION] === tokenHash(token);
    if (!same(secret.token ?? '', token) && !isReplaced()) throw new TokenError("Token does not match server's copy");
    const live = readers.serviceAccount(namespace, account.name);
    if (!live) throw new TokenError(`serviceaccounts ${JSON.stringify(account.name)} not found`);
    if (live.deleted !== undefined)
      throw new TokenError(`ServiceAccount ${namespace}/${account.name} has been deleted`);
    if (live.uid !== account.uid)
      throw new TokenError(`ServiceAccount UID (${live.uid}) does not match claim (${account.uid})`);
    this.#note(namespace, secretName, secret);
    if (secret.labels?.[invalidSinceLabel]) {
      this.#metrics?.invalid.add('');
      const of = `the token in secret ${secretName}/${namespace} for service account ${namespace}/${account.name}`;
      throw new TokenError(
        `${of} has been marked invalid. Use tokens from the TokenRequest API or manually created secret-based tokens, or remove the '${invalidSinceLabel}' label from the secret to temporarily allow use of this token`,
      );
    }
    this.#metrics?.[live.secrets?.includes(secretName) ? 'automatic' : 'manual'].add('');
    return {
      name: serviceAccountUsername(namespace, account.name),
      uid: account.uid,
      groups: serviceAccountGroups(namespace),
    };
  }

  /** Updates the last-used label at most once a day. Tomorrow's date is accepted too, for skew around midnight. */
  #note(namespace: string, name: string, secret: SecretIdentity): void {
    const now = this.#options.clock.now();
    const day = (ms: number) => new Date(ms).toISOString().slice(0, 10);
    const last = secret.labels?.[lastUsedLabel];
    if (last !== day(now) && last !== day(now + DAY)) this.#options.usedSecret?.(namespace, name, day(now));
  }
}

function same(a: string, b: string): boolean {
  const [left, right] = [Buffer.from(a), Buffer.from(b)];
  return left.length === right.length && timingSafeEqual(left, right);
}

function metricsOf(registry: Registry) {
  const counter = (name: string, help: string) => registry.counter(`serviceaccount_${name}`, `[ALPHA] ${help}`);
  return {
    manual: counter('legacy_manual_token_uses_total', 'Uses of manually created Secret-based tokens.'),
    automatic: counter('legacy_auto_token_uses_total', 'Uses of auto-generated Secret-based tokens.'),
    invalid: counter('invalid_legacy_auto_token_uses_total', 'Uses of invalidated Secret-based tokens.'),
  };
}
