/** Skiff's API server and controllers in this process, on virtual time. */

import { generateKeyPairSync } from 'node:crypto';
import { buildResourceTable } from '../../src/control-plane/apiserver/resources/resource-table.ts';
import { strategies } from '../../src/control-plane/apiserver/strategies/index.ts';
import { controllers } from '../../src/control-plane/controllers/index.ts';
import { MemoryStore } from '../../src/control-plane/store/memory.ts';
import { startControlPlane } from '../../src/daemons/server/assemble.ts';
import type { KubeObject } from '../../src/kube/api/machinery/resource.ts';
import { modelOf } from '../../src/kube/api/model.ts';
import { loopbackUser } from '../../src/kube/component-base/authentication/user.ts';
import { ComponentManager } from '../../src/kube/component-base/component.ts';
import { type Features, featuresOf } from '../../src/kube/component-base/features.ts';
import { FakeClock, settle } from '../../src/lib/async/clock.ts';
import type { Minor } from '../../src/lib/kubernetes-version.ts';
import { silent as log } from '../../src/lib/log.ts';
import { testClient } from '../../src/testing/cluster/clients.ts';
import { controllerNames, kinds } from './kinds.ts';
import type { Cluster } from './lockstep.ts';
import { sharedNode } from './steps.ts';

/** As long as the peer is given, so that a wake-up that only a resync makes up for is a difference. */
const QUIET_MS = 1200;

/** Kubernetes has this as part of the claims' protection controller. */
const USAGE_CONTROLLER = 'persistentvolumeclaim-usage-controller';

/** The store holds `objects` before the controllers start, with their UIDs, generations and status. */
export function startSkiff(minor: Minor, now: number, objects: readonly KubeObject[] = []): Promise<Cluster> {
  return ComponentManager.run(async (manager) => {
    const clock = new FakeClock(now);
    const features = featuresOf(new Set(), minor);
    const store = new MemoryStore({ clock, log });
    manager.defer('store', () => store.close());
    await fill(store, features, objects);
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    const { plane, synced } = await startControlPlane(manager, {
      clock,
      log,
      features,
      store,
      apiServer: {
        cacheLag: { sleep: () => settle() },
        serviceAccountKey: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(),
        serviceClusterIpRange: '10.96.0.0/16',
        serviceNodePorts: [30000, 32767],
      },
      guards: [
        {
          name: 'node',
          start: async (api) => void (await api.client('test').resource(kinds.Node).create('', sharedNode)),
        },
      ],
      components: () => ({
        eventClock: clock,
        controllers: { only: controllers.filter(({ name }) => [...controllerNames, USAGE_CONTROLLER].includes(name)) },
      }),
    });
    await synced;
    return {
      isPeer: false,
      client: testClient(plane, loopbackUser, 'test'),
      clock,
      async settle(changes) {
        for (let seen = -1; seen !== changes(); ) {
          seen = changes();
          await clock.advance(QUIET_MS);
        }
      },
      [Symbol.asyncDispose]: () => manager.stop(),
    };
  });
}

async function fill(store: MemoryStore, features: Features, objects: readonly KubeObject[]): Promise<void> {
  const table = buildResourceTable(modelOf(features.minor), strategies, features);
  for (const { group, version, resource, kind } of Object.values(kinds)) {
    const prefix = table.find(group, version, resource)?.prefix;
    for (const object of objects.filter((one) => one.kind === kind)) {
      const { resourceVersion: _, ...metadata } = object.metadata;
      const key = `${prefix}${metadata.namespace ? `${metadata.namespace}/` : ''}${metadata.name}`;
      await store.txn([{ type: 'put', key, value: Buffer.from(JSON.stringify({ ...object, metadata })) }]);
    }
  }
}
