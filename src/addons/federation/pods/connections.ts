import { isIP } from 'node:net';
import { checkServerIdentity } from 'node:tls';
import { clusterprofiles, HEALTHY, MEMBER_SELECTOR } from '../../../kube/api/contracts/federation/cluster-profile.ts';
import { type Secret, secrets } from '../../../kube/api/core/v1.gen.ts';
import { findCondition } from '../../../kube/api/machinery/conditions.ts';
import { errors, unlessNotFound } from '../../../kube/api/machinery/errors.ts';
import type { Client } from '../../../kube/client/client.ts';
import type { AddonContext } from '../../../kube/component-base/addon.ts';
import type { MemberPod } from '../../../kube/component-base/member-pods.ts';
import { within } from '../../../lib/async/hedge.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { ProxyTunnel } from '../../../lib/net/proxy/tunnel.ts';
import { HUB_NAMESPACE } from '../api/names.ts';
import { memberClient } from '../commands/member-client.ts';
import { endpointOf, secretName, tokenOf } from '../members/credentials.ts';

const TIMEOUT_MS = 10_000;

export interface Connection {
  readonly name: string;
  readonly client: Client;
  readonly secret: Secret;
}

export interface Answers<T> {
  readonly values: readonly T[];
  /** For each member that did not answer: its name and why. */
  readonly problems: readonly string[];
}

/** The address and credentials for a stream to a member's API server. */
export function serverOf({ secret }: Pick<Connection, 'secret'>): MemberPod['server'] & { readonly prefix: string } {
  const { server, ca, serverName, proxyUrl } = endpointOf(secret);
  const url = new URL(server);
  const host = url.hostname.replace(/^\[|\]$/g, '');
  const name = serverName ?? host;
  return {
    host,
    port: Number(url.port || 443),
    prefix: url.pathname.replace(/\/$/, ''),
    token: tokenOf(secret),
    ...(proxyUrl && {
      tunnel: { id: 'proxy', open: (to, port) => new ProxyTunnel(new URL(proxyUrl), to, port, { ca }) },
    }),
    tls: {
      ca,
      ...(!isIP(name) && { servername: name }),
      checkServerIdentity: (_, certificate) => checkServerIdentity(name, certificate),
    },
  };
}

/** Every server answers requests, not only the leader, so each opens its own connections to the members on demand. */
export class Connections {
  readonly #context: Pick<AddonContext, 'client' | 'clock'>;
  readonly #open = new Map<string, Connection>();

  constructor(context: Pick<AddonContext, 'client' | 'clock'>) {
    this.#context = context;
  }

  /** Runs `work` for each of `names` that is a member, concurrently and with a timeout. */
  async ask<T>(names: Iterable<string>, work: (member: Connection) => Promise<T>): Promise<Answers<T>> {
    const { client, clock } = this.#context;
    const { items } = await client.resource(clusterprofiles).list(HUB_NAMESPACE, { labelSelector: MEMBER_SELECTOR });
    const profiles = new Map(items.map((profile) => [profile.metadata.name, profile]));
    for (const name of this.#open.keys()) if (!profiles.has(name)) await this.#close(name);
    const problems: string[] = [];
    const answers = [...new Set(names)]
      .filter((name) => profiles.has(name))
      .sort()
      .map(async (name) => {
        try {
          if (findCondition(profiles.get(name)?.status?.conditions, HEALTHY)?.status === 'False')
            throw new Error('the member is unreachable');
          const answer = await within(
            clock,
            TIMEOUT_MS,
            this.#connect(name).then(async (member) => [await work(member)]),
          );
          if (!answer) throw new Error(`no answer within ${TIMEOUT_MS / 1000} s`);
          return answer;
        } catch (error) {
          problems.push(`${name}: ${messageOf(error)}`);
          return [];
        }
      });
    return { values: (await Promise.all(answers)).flat(), problems };
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#open.keys()].map((name) => this.#close(name)));
  }

  async #connect(name: string): Promise<Connection> {
    const { client, clock } = this.#context;
    const secret = await client.resource(secrets).get(HUB_NAMESPACE, secretName(name)).catch(unlessNotFound);
    if (!secret) throw errors.serviceUnavailable('its credentials are missing; run "skiff federation join" again');
    const old = this.#open.get(name);
    if (old?.secret.metadata.resourceVersion === secret.metadata.resourceVersion) return old;
    const connection = { name, secret, client: memberClient(secret, clock) };
    this.#open.set(name, connection);
    await old?.client.close();
    return connection;
  }

  async #close(name: string): Promise<void> {
    const connection = this.#open.get(name);
    this.#open.delete(name);
    await connection?.client.close();
  }
}
