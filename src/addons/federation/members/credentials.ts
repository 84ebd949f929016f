import type { TokenRequest } from '../../../kube/api/authentication/v1.gen.ts';
import { configmaps, type Secret, secrets, serviceaccounts } from '../../../kube/api/core/v1.gen.ts';
import { unlessNotFound } from '../../../kube/api/machinery/errors.ts';
import type { Draft } from '../../../kube/api/machinery/resource.ts';
import type { Client } from '../../../kube/client/client.ts';
import type { ClientConfig } from '../../../kube/client/http/config.ts';
import { formatTime } from '../../../kube/schema/scalars/time.ts';
import { proxyVariables } from '../../../lib/net/proxy/current.ts';
import { proxyFor } from '../../../lib/net/proxy/variables.ts';
import { GROUP, HUB_NAMESPACE } from '../api/names.ts';

export const SECRET_TYPE = `${GROUP}/member`;
const RENEW_ANNOTATION = `${GROUP}/renew-at`;
/** The name of the Secret in the member to which the token is bound. */
const ANCHOR_ANNOTATION = `${GROUP}/anchor`;

/** Long enough for a hub that is switched off over a holiday. Rotation revokes a token well before. */
const LIFETIME_SECONDS = 30 * 24 * 3600;
const RENEW_MS = 24 * 3600 * 1000;

/** The ConfigMap in which a cluster publishes its CAs. */
export const ROOT_CA = 'kube-root-ca.crt';
export const SERVICE_ACCOUNT = 'hub';
/** The namespace in a member that holds the hub's ServiceAccount, and the name of its ClusterRoleBinding. */
export const accessName = (hubId: string): string => `skiff-hub-${hubId.slice(0, 8)}`;
export const secretName = (member: string): string => `skiff-member-${member}`;

export type Endpoint = Pick<ClientConfig, 'server' | 'ca' | 'serverName' | 'proxyUrl'>;

const field = ({ data }: Secret, name: string): string | undefined =>
  data?.[name] ? Buffer.from(data[name], 'base64').toString() : undefined;

/** With this machine's proxy, which is not in the Secret. */
export function endpointOf(secret: Secret): Endpoint {
  const server = field(secret, 'server') ?? '';
  const url = URL.parse(server);
  const proxy = url && proxyFor(url, proxyVariables());
  return {
    server,
    ca: field(secret, 'ca.crt'),
    serverName: field(secret, 'tls-server-name'),
    ...(proxy && { proxyUrl: proxy.href }),
  };
}

export const tokenOf = (secret: Secret): string => field(secret, 'token') ?? '';

export const isDueForRotation = ({ metadata }: Secret, now: number): boolean =>
  !(now < Date.parse(metadata.annotations?.[RENEW_ANNOTATION] ?? ''));

/**
 * Requests a token in the member, and returns the hub's Secret for it. The token is bound to an empty Secret in the
 * member, so that deleting that one revokes it.
 */
export async function issueToken(
  member: Client,
  hubId: string,
  name: string,
  endpoint: Endpoint,
  now: number,
): Promise<Draft<Secret>> {
  const namespace = accessName(hubId);
  const { metadata: anchor } = await member
    .resource(secrets)
    .create(namespace, { metadata: { generateName: 'token-' } });
  const boundObjectRef = { apiVersion: 'v1', kind: 'Secret', name: anchor.name, uid: anchor.uid };
  const request = {
    apiVersion: 'authentication.k8s.io/v1',
    kind: 'TokenRequest',
    spec: { expirationSeconds: LIFETIME_SECONDS, boundObjectRef },
  };
  const { spec, status } = await member
    .resource(serviceaccounts)
    .createSubresource<object, TokenRequest>(namespace, SERVICE_ACCOUNT, 'token', request);
  // A member may shorten the lifetime.
  const renewIn = Math.min(RENEW_MS, ((spec.expirationSeconds ?? LIFETIME_SECONDS) * 1000) / 3);
  const fields = {
    server: endpoint.server,
    'ca.crt': endpoint.ca,
    'tls-server-name': endpoint.serverName,
    token: status?.token,
  };
  return {
    metadata: {
      name: secretName(name),
      namespace: HUB_NAMESPACE,
      annotations: { [RENEW_ANNOTATION]: formatTime(now + renewIn), [ANCHOR_ANNOTATION]: anchor.name },
    },
    type: SECRET_TYPE,
    data: Object.fromEntries(
      Object.entries(fields).map(([key, text = '']) => [key, Buffer.from(text).toString('base64')]),
    ),
  };
}

/** Revokes every token but the one in the hub's Secret. Call it only once that Secret is stored. */
export async function revokeOtherTokens(member: Client, hubId: string, stored: Secret): Promise<void> {
  const api = member.resource(secrets);
  const { items } = await api.list(accessName(hubId), { metadataOnly: true });
  for (const { metadata } of items)
    if (metadata.generateName === 'token-' && metadata.name !== stored.metadata.annotations?.[ANCHOR_ANNOTATION])
      await api.delete(accessName(hubId), metadata.name).catch(unlessNotFound);
}

/** The member's CAs, if they differ from the hub's copy. Without a copy, the system's CAs apply and nothing is pinned. */
export async function changedCa(member: Client, hubId: string, stored: Secret): Promise<string | undefined> {
  const copy = field(stored, 'ca.crt');
  if (!copy) return undefined;
  const published = await member.resource(configmaps).get(accessName(hubId), ROOT_CA).catch(unlessNotFound);
  const ca = published?.data?.['ca.crt'];
  return ca?.trim() === copy.trim() ? undefined : ca;
}
