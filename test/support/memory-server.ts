/** For tests: an in-memory API server with all features and no authorization, and a client for it. */

import type { CoreOptions } from '../../src/control-plane/apiserver/core-options.ts';
import { createInProcessClient } from '../../src/control-plane/apiserver/in-process-client.ts';
import { buildResourceTable } from '../../src/control-plane/apiserver/resources/resource-table.ts';
import { type Core, createCore } from '../../src/control-plane/apiserver/server-core.ts';
import { strategies } from '../../src/control-plane/apiserver/strategies/index.ts';
import { MemoryStore } from '../../src/control-plane/store/memory.ts';
import { namespaces } from '../../src/kube/api/core/v1.gen.ts';
import { gatesOf } from '../../src/kube/api/feature-gates.ts';
import { modelOf } from '../../src/kube/api/model.ts';
import type { Client } from '../../src/kube/client/client.ts';
import { loopbackUser } from '../../src/kube/component-base/authentication/user.ts';
import { featuresOf } from '../../src/kube/component-base/features.ts';
import type { Clock } from '../../src/lib/async/clock.ts';
import { baselineMinor, type Minor } from '../../src/lib/kubernetes-version.ts';
import { silent } from '../../src/lib/log.ts';

export interface MemoryServer {
  readonly client: Client;
  readonly core: Core;
  /** The store's current revision, which changes only on writes. */
  revision(): Promise<number>;
  close(): Promise<void>;
}

export interface MemoryServerOptions {
  readonly clock: Clock;
  readonly minor?: Minor;
  /** Namespaces to create at startup. */
  readonly namespaces?: readonly string[];
  /** The store of another running or stopped server. Default: an empty one. */
  readonly store?: MemoryStore;
  readonly admission?: CoreOptions['admission'];
  readonly services?: CoreOptions['services'];
}

export async function memoryServer(options: MemoryServerOptions): Promise<MemoryServer> {
  const { clock, minor = baselineMinor, admission = [], store = new MemoryStore({ clock }) } = options;
  const features = featuresOf(gatesOf(minor), minor);
  const core = createCore({
    store,
    resources: buildResourceTable(modelOf(minor), strategies, features),
    gates: features.gates,
    admission,
    services: options.services,
    authorizer: { authorize: () => ({ allowed: true, reason: '' }) },
    clock,
    log: silent,
  });
  const client = createInProcessClient(core, { user: loopbackUser, userAgent: 'test' });
  for (const name of options.namespaces ?? []) await client.resource(namespaces).create('', { metadata: { name } });
  return { client, core, revision: () => store.revision(), close: () => core.close() };
}
