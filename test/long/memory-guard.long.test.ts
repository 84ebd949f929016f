import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { expect, test } from 'vitest';
import { deployments } from '../../src/kube/api/apps/v1.gen.ts';
import { leases } from '../../src/kube/api/coordination/v1.gen.ts';
import { configmaps, namespaces, pods, serviceaccounts } from '../../src/kube/api/core/v1.gen.ts';
import { ApiError } from '../../src/kube/api/machinery/errors.ts';
import type { Client } from '../../src/kube/client/client.ts';
import { eventually } from '../support/eventually.ts';
import { CGROUPS, startLimitedServer } from './limited-server.ts';

const LIMIT_BYTES = 256 * 1024 * 1024;
const WRITERS = 16;
const REFUSAL = /✗ memory +the server uses .* refuses creates and growing updates/;

/** A server with default settings, and the namespace "full". */
async function startServer() {
  const server = await startLimitedServer(LIMIT_BYTES);
  await server.client.resource(namespaces).create('', { metadata: { name: 'full' } });
  await eventually(() => server.client.resource(serviceaccounts).get('full', 'default'));
  return server;
}

type Server = Awaited<ReturnType<typeof startServer>>;

/** Writes concurrently until each writer gets a 507. Any other error fails. */
async function untilRefused(most: number, write: (i: number) => Promise<unknown>): Promise<void> {
  let [next, accepted] = [0, 0];
  const writer = async () => {
    for (; next < most; accepted++) {
      try {
        await write(next++);
      } catch (error) {
        if (error instanceof ApiError && error.code === 507) return;
        throw error;
      }
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, writer));
  expect(accepted).toBeLessThan(most);
}

const text = (bytes: number) => randomBytes(bytes / 2).toString('hex');

const configMap = (client: Client, name: string, bytes: number, namespace = 'full') =>
  client.resource(configmaps).create(namespace, { metadata: { name }, data: { text: text(bytes) } });

const growSlightly = (client: Client, i: number) =>
  client.resource(configmaps).patch('full', `small-${i % 2000}`, { type: 'merge', body: { data: { [i]: text(900) } } });

const podSpec = () => {
  const env = Array.from({ length: 10 }, (_, n) => ({ name: `V${n}`, value: text(40) }));
  return { containers: [{ name: 'web', image: 'web:1', env }] };
};

// No node exists, so each pod also causes a Warning Event.
const fillers: Record<string, (server: Server) => Promise<unknown>> = {
  pods: ({ client }) =>
    untilRefused(100_000, (i) =>
      client.resource(pods).create('full', { metadata: { name: `pod-${i}` }, spec: podSpec() }),
    ),
  async 'a Deployment'({ client, until, log }) {
    const labels = { app: 'web' };
    const spec = {
      replicas: 200_000,
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: podSpec() },
    };
    await client.resource(deployments).create('full', { metadata: { name: 'web' }, spec });
    await until(async () => expect(log()).toContain('refuses creates'));
  },
  'large ConfigMaps': ({ client }) => untilRefused(1000, (i) => configMap(client, `large-${i}`, 900_000)),
  async 'small updates'({ client, log }) {
    // Small updates alone would take minutes to reach the warning.
    for (let i = 0; i < 3000 && !log().includes('memory pressure'); i++)
      await configMap(client, `medium-${i}`, 100_000);
    await untilRefused(300_000, (i) => growSlightly(client, i));
  },
};

test.skipIf(!existsSync(CGROUPS)).each(Object.entries(fillers))(
  'a server in 256 MiB that is filled with %s warns, refuses growth, restarts and recovers',
  async (_, fill) => {
    const server = await startServer();
    const { client, status, until } = server;
    await Promise.all(
      Array.from({ length: WRITERS }, async (_, first) => {
        for (let i = first; i < 2000; i += WRITERS) await configMap(client, `small-${i}`, 2);
      }),
    );
    await fill(server);
    expect(server.log()).toMatch(/memory pressure: the server uses \d+ of \d+ MiB of \w+\. Delete/);

    await untilRefused(300_000, (i) => growSlightly(client, 300_000 + i));
    await until(async () => expect(await status()).toMatch(REFUSAL));
    await client.resource(leases).create('default', { metadata: { name: 'essential' } });
    await client.resource(configmaps).delete('full', 'small-0');
    await client.resource(pods).list('full');
    expect((await client.resource(configmaps).list('full')).items.length).toBeGreaterThanOrEqual(2000);

    await server.restart();
    await until(() => client.resource(configmaps).get('full', 'small-1'));
    await client.resource(namespaces).delete('', 'full');
    await until(() => expect(client.resource(namespaces).get('', 'full')).rejects.toThrow('not found'));
    await until(() => configMap(client, 'again', 100_000, 'default'));
    // A small namespace is accepted before the next collection ends the pressure.
    await eventually(async () => expect(await status()).not.toMatch(REFUSAL), { withinMs: 20_000 });
  },
);
