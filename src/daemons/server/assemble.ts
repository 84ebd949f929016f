// The one wiring of a control plane. `skiff server`, envtest and `startCluster` only choose its options.
import { MemoryStore } from '../../control-plane/store/memory.ts';
import type { Store } from '../../control-plane/store/store.ts';
import { unlessStoreFull } from '../../control-plane/store/store-full.ts';
import type { Component, ComponentManager } from '../../kube/component-base/component.ts';
import { kubernetesServiceIP } from '../../kube/component-base/service-addresses.ts';
import { newUid } from '../../lib/uid.ts';
import { type ComponentConfig, startComponents } from './components.ts';
import { type ControlPlane, type ControlPlaneOptions, createControlPlane } from './control-plane.ts';
import { ensureKubernetesService, type KubernetesServiceOptions } from './kubernetes-service.ts';
import type { Listening, ServingOptions } from './listener.ts';

type Shared = Pick<ComponentConfig, 'clock' | 'log' | 'random' | 'registry' | 'features' | 'shared'>;

export interface AssemblyOptions extends Shared {
  /** The caller closes it. Default: a new store in memory. */
  readonly store?: Store;
  readonly apiServer: Omit<ControlPlaneOptions, keyof Shared | 'store'>;
  /** Without it, the API server has only clients in this process. */
  readonly serving?: ServingOptions;
  /** How others reach the API servers. Default: this one alone, on loopback. */
  readonly advertised?: Partial<Pick<KubernetesServiceOptions, 'servers' | 'hasExternalAddress'>> & {
    address(): string;
    onChange?(listener: () => void): void;
  };
  /** They start after the writes that a start needs, and before the controllers. */
  readonly guards?: readonly Component<ControlPlane>[];
  /** Chooses the controllers, the scheduler and the add-ons. */
  components(api: RunningApiServer): Omit<ComponentConfig, keyof Shared | 'plane' | 'instance' | 'kubernetesService'>;
}

export interface RunningApiServer {
  readonly store: Store;
  readonly plane: ControlPlane;
  /** The port in use, or 0 without `serving`. */
  readonly port: number;
}

/** The port in the kubernetes Service of a server that does not listen. */
const DEFAULT_PORT = 6443;

/**
 * Starts the store, the API server, its listener and the components, in that order. `manager` stops them in reverse.
 * What every cluster has is wired here and is not an option: the kubernetes Service, the identity Lease and token signing.
 */
export async function startControlPlane(
  manager: ComponentManager,
  options: AssemblyOptions,
): Promise<RunningApiServer & Awaited<ReturnType<typeof startComponents>>> {
  const { clock, log, random, registry, features, shared, serving, advertised } = options;
  const address = () => advertised?.address() ?? '127.0.0.1';
  const common = { clock, log, random, registry, features, shared };
  const store = options.store ?? startMemoryStore(manager, options);
  const ofApiServer = { ...common, store, log: log.child({ component: 'apiserver' }) };
  const plane = await createControlPlane({ ...options.apiServer, ...ofApiServer });
  manager.defer('apiserver', () => plane.close());
  let listening: Listening | undefined;
  if (serving) {
    // Most test clusters serve no HTTPS, and need not load its code.
    const { startListener } = await import('./listener.ts');
    listening = await startListener(manager, serving, {
      ...ofApiServer,
      plane,
      address,
      encryption: options.apiServer.encryption,
    });
  }
  const api = { store, plane, port: listening?.port ?? 0 };
  const kubernetesService = {
    clusterIP: kubernetesServiceIP(options.apiServer.serviceClusterIpRange),
    servers: advertised?.servers ?? (async () => [{ address: address(), port: api.port || DEFAULT_PORT }]),
    hasExternalAddress: advertised?.hasExternalAddress,
    onChange: (listener: () => void) => advertised?.onChange?.(listener),
  };
  await Promise.all([
    serving?.onListening?.(plane, api.port),
    ensureKubernetesService(plane.client('kube-apiserver'), kubernetesService).catch(unlessStoreFull),
  ]);
  listening?.markStarted();
  await manager.start(options.guards ?? [], plane);
  const chosen = options.components(api);
  const started = await startComponents(manager, {
    ...chosen,
    ...common,
    plane,
    kubernetesService,
    instance: newUid(),
    controllers: {
      legacyToken: (namespace, account, secret) => plane.tokens.issueLegacy(namespace, account, secret),
      ...chosen.controllers,
    },
  });
  if (listening) manager.defer('readiness', listening.withdraw);
  return { ...api, ...started };
}

function startMemoryStore(manager: ComponentManager, { clock, log }: Shared): Store {
  const store = new MemoryStore({ clock, log: log.child({ component: 'store' }) });
  manager.defer('store', () => store.close());
  return store;
}
