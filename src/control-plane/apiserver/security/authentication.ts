import type { KubeObject } from '../../../kube/api/machinery/resource.ts';
import { ClientCertificates } from '../../../kube/component-base/authentication/client-certificates.ts';
import { nodeRecoveryTokens } from '../../../kube/component-base/authentication/node-recovery-token.ts';
import type { AdmissionReaders } from '../admission/readers.ts';
import { type Authenticate, createAuthenticator } from '../authentication/authenticator.ts';
import { logAuthenticationFailures } from '../authentication/failure-log.ts';
import type { Identity } from '../authentication/identity.ts';
import { Revocation } from '../authentication/revocation.ts';
import { ServiceAccountTokens } from '../authentication/service-account-tokens.ts';
import { createTokenAuthenticators } from '../authentication/token-authenticators.ts';
import type { TokenAuthenticator } from '../interfaces/token-authenticator.ts';
import { certificateLifetimes } from '../metrics/access.ts';
import type { Loopback } from './loopback.ts';
import type { SecurityOptions } from './options.ts';

export interface Authentication {
  readonly authenticate: Authenticate;
  readonly serviceAccountTokens: ServiceAccountTokens;
  readonly revocation: Revocation;
  /** All bearer token authenticators, for TokenReview. */
  readonly bearerTokens: TokenAuthenticator;
  close(): void;
}

export function setUpAuthentication(
  options: SecurityOptions,
  readers: AdmissionReaders,
  loopback: Loopback,
): Authentication {
  const { clock, random, log, registry, authentication: settings = {} } = options;
  const serviceAccountTokens = createServiceAccountTokens(options, readers, loopback);
  const authenticators = createTokenAuthenticators({
    settings,
    serviceAccounts: serviceAccountTokens,
    bootstrapSecret: (name) => readers.secret('kube-system', name),
    recoveringNode: options.trust?.clients && nodeRecoveryTokens(options.trust.clients, (name) => readers.node(name)),
    clock,
    random,
    log,
    registry,
  });
  const certificates = new ClientCertificates({
    clock,
    ...options.trust,
    lifetimes: registry && certificateLifetimes(registry),
  });
  const revocation = new Revocation(certificates, serviceAccountTokens);
  options.trust?.onChange(() => revocation.notify());
  return {
    serviceAccountTokens,
    revocation,
    bearerTokens: authenticators.all,
    authenticate: createAuthenticator({
      tokens: authenticators.all,
      audiences: serviceAccountTokens.audiences,
      refused: logAuthenticationFailures(log, clock),
      certificates,
      revokedNodes: revocation.nodes,
      anonymous: settings.anonymous,
    }),
    close: () => authenticators.close(),
  };
}

function createServiceAccountTokens(
  options: SecurityOptions,
  readers: AdmissionReaders,
  loopback: Loopback,
): ServiceAccountTokens {
  const { clock, log, registry, authentication = {} } = options;
  return new ServiceAccountTokens({
    ...authentication.serviceAccounts,
    signingKey: authentication.serviceAccounts?.signingKey ?? options.serviceAccountKey,
    audiences: authentication.audiences,
    clock,
    registry,
    readers: {
      serviceAccount: (namespace, name) => {
        const found = readers.serviceAccount(namespace, name);
        const secrets = found?.secrets?.map((ref) => ref.name ?? '');
        return found && { ...identityOf(found), uid: found.metadata.uid, secrets };
      },
      pod: (namespace, name) => identityOf(readers.pod(namespace, name)),
      secret: (namespace, name) => {
        const found = readers.secret(namespace, name);
        const token = Buffer.from(found?.data?.token ?? '', 'base64').toString();
        const { labels, annotations } = found?.metadata ?? {};
        return found && { ...identityOf(found), uid: found.metadata.uid, token, labels, annotations };
      },
      node: (name) => identityOf(readers.node(name)),
    },
    usedSecret: (namespace, name, today) => {
      // Not retried: the next use of the token sets the label.
      loopback.labelLastUsed(namespace, name, today).catch((error: unknown) => {
        log.warn({ err: error, namespace, name }, 'Failed to set the last-used label on a legacy token Secret');
      });
    },
  });
}

function identityOf(object: KubeObject | undefined): Identity | undefined {
  if (!object) return undefined;
  const { uid, deletionTimestamp } = object.metadata;
  return { uid, ...(deletionTimestamp !== undefined && { deleted: Date.parse(deletionTimestamp) }) };
}
