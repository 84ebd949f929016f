/** Writes a State to the API server. */

import { nodes, pods, services } from '../../src/kube/api/core/v1.gen.ts';
import { endpointslices } from '../../src/kube/api/discovery/v1.gen.ts';
import { isReason } from '../../src/kube/api/machinery/errors.ts';
import type { Draft, KubeObject } from '../../src/kube/api/machinery/resource.ts';
import type { Client, ResourceClient } from '../../src/kube/client/client.ts';
import { deepEqual } from '../../src/kube/schema/json/equal.ts';
import { hosts, ranges } from './addresses.ts';
import type { State } from './generate.ts';

export const emptyState: State = { cases: [], hostPorts: [], restart: false };

export async function createNodes(client: Client): Promise<void> {
  for (const name of ['node', 'remote'] as const) {
    const podCIDRs = ranges[`${name}Pods`];
    const addresses = hosts[name].map((address) => ({ type: 'InternalIP' as const, address }));
    await client
      .resource(nodes)
      .create('', { metadata: { name }, spec: { podCIDR: podCIDRs[0], podCIDRs }, status: { addresses } });
  }
}

export async function writeState(client: Client, before: State, state: State): Promise<void> {
  const labels = { 'topology.kubernetes.io/zone': state.zone ?? null };
  await client.resource(nodes).patch('', 'node', { type: 'merge', body: { metadata: { labels } } });
  if (!deepEqual(before.hostPorts, state.hostPorts)) {
    if (before.hostPorts.length > 0) await client.resource(pods).delete('default', 'a', { gracePeriodSeconds: 0 });
    if (state.hostPorts.length > 0) await createPod(client, state);
  }
  await writeAll(client.resource(services), before, state, ({ cases }) =>
    cases.flatMap(({ service }) => service ?? []),
  );
  await writeAll(client.resource(endpointslices), before, state, ({ cases }) => cases.flatMap(({ slices }) => slices));
}

async function createPod(client: Client, { hostPorts: ports }: State): Promise<void> {
  const api = client.resource(pods);
  const spec = { nodeName: 'node', containers: [{ name: 'a', image: 'a', ports }] };
  const pod = await api.create('default', { metadata: { name: 'a' }, spec });
  await api.updateStatus({
    ...pod,
    status: { phase: 'Running', podIP: hosts.a[0], podIPs: hosts.a.map((ip) => ({ ip })) },
  });
}

async function writeAll<T extends KubeObject>(
  api: ResourceClient<T>,
  before: State,
  state: State,
  objectsOf: (state: State) => readonly Draft<T>[],
): Promise<void> {
  const byName = (of: State) => new Map(objectsOf(of).map((object) => [object.metadata?.name ?? '', object]));
  const [old, wanted] = [byName(before), byName(state)];
  for (const name of old.keys()) if (!wanted.has(name)) await api.delete('default', name);
  for (const [name, object] of wanted) {
    if (deepEqual(old.get(name), object)) continue;
    const operations = Object.entries(object).map(([key, value]) => ({ op: 'add' as const, path: `/${key}`, value }));
    const update = (subresource?: string) => api.patch('default', name, { type: 'json', operations }, { subresource });
    if (!old.has(name)) await api.create('default', object);
    else
      await update().catch(async (error: unknown) => {
        // An immutable field has changed.
        if (!isReason(error, 'Invalid')) throw error;
        await api.delete('default', name);
        await api.create('default', object);
      });
    if ('status' in object) await update('status');
  }
}
