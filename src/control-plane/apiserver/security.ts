import type { WebhookClient } from '../../kube/component-base/webhook/client.ts';
import type { Authenticate } from './authentication/authenticator.ts';
import type { Revocation } from './authentication/revocation.ts';
import type { ServiceAccountTokens } from './authentication/service-account-tokens.ts';
import { createAuthorization } from './authorization/authorization.ts';
import { feedAuthorizers } from './authorization/feeds.ts';
import { authorizationOfModes } from './authorization/flags.ts';
import { NodeAuthorizer } from './authorization/node.ts';
import { RbacAuthorizer } from './authorization/rbac.ts';
import type { ObjectReader } from './cache/object-reader.ts';
import type { AdmissionPlugin } from './interfaces/admission.ts';
import type { Authorizer } from './interfaces/authorizer.ts';
import type { ApiCore, VirtualHandler } from './interfaces/core.ts';
import { setUpAdmission } from './security/admission.ts';
import { setUpAuthentication } from './security/authentication.ts';
import { Loopback } from './security/loopback.ts';
import type { SecurityOptions } from './security/options.ts';
import { cachedResources, createReaders, type ResourceRef } from './security/readers.ts';
import { reviewHandlers } from './security/reviews.ts';
import type { WebhookMetrics } from './webhooks/metrics.ts';

export type { SecurityOptions };

/** Authentication, authorization and admission of one API server. */
export interface Security {
  readonly authenticate: Authenticate;
  readonly authorizer: Authorizer;
  readonly tokens: ServiceAccountTokens;
  readonly revocation: Revocation;
  /** Shared by admission and conversion webhooks. */
  readonly webhookClient: WebhookClient;
  readonly webhookMetrics: WebhookMetrics;
  /** For `CoreOptions.admission`: the plugins in Kubernetes' order. */
  readonly admission: (objects: ObjectReader) => readonly AdmissionPlugin[];
  /** For `CoreOptions.virtual`: reviews and TokenRequest. */
  readonly virtual: Readonly<Record<string, VirtualHandler>>;
  /** For `Core.preload`: the resources that must be cached before admission runs. */
  readonly reads: readonly ResourceRef[];
  /** Resolves once the authorizers have synced roles, bindings and pods. */
  start(core: ApiCore): Promise<void>;
  stop(): void;
}

/** Build the core from the result, then pass it to `start`. Until then only system:masters is authorized. */
export function createSecurity(options: SecurityOptions): Security {
  const { clock, random, log, registry } = options;
  const loopback = new Loopback();
  const readers = createReaders(() => loopback.objects, options.cacheLag ?? clock);
  const authentication = setUpAuthentication(options, readers, loopback);
  const rbac = new RbacAuthorizer();
  const node = new NodeAuthorizer(options.features);
  const modes = options.authorization ?? authorizationOfModes('Node,RBAC');
  const authorization = createAuthorization(modes, { node, rbac, clock, random, log, registry });
  const authorizer = authorization.chain;
  const admission = setUpAdmission(options, { readers, loopback, authorizer, rbac });
  let feed: ReturnType<typeof feedAuthorizers> | undefined;

  return {
    authenticate: authentication.authenticate,
    authorizer,
    tokens: authentication.serviceAccountTokens,
    revocation: authentication.revocation,
    webhookClient: admission.webhookClient,
    webhookMetrics: admission.webhookMetrics,
    virtual: reviewHandlers(options, authentication, authorizer, readers),
    reads: cachedResources(options.features),
    admission(objects) {
      loopback.objects = objects;
      return admission.plugins(objects);
    },
    async start(core) {
      loopback.core = core;
      feed = feedAuthorizers(core, { rbac, graph: node.graph }, clock);
      node.loadsUntil(feed.graphReady);
      await feed.rbacReady;
      authorization.start();
    },
    stop() {
      feed?.stop();
      authorization.stop();
      authentication.close();
      admission.close();
    },
  };
}
