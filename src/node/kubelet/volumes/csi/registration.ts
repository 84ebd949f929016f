import { type Node, nodes } from '../../../../kube/api/core/v1.gen.ts';
import type { Client } from '../../../../kube/client/client.ts';
import type { Informer } from '../../../../kube/client/informer.ts';
import type { Clock, Timer } from '../../../../lib/async/clock.ts';
import { KeyedLock } from '../../../../lib/async/keyed-lock.ts';
import type { Logger } from '../../../../lib/log.ts';
import type { Plugin } from '../../plugins/watcher.ts';
import { startAllocatableUpdates } from './allocatable-updates.ts';
import { reconcileCsiNode } from './csi-node.ts';
import { CsiDriver, type NodeInfo } from './driver.ts';
import { registrationProblem } from './node-record.ts';

/** After an agent restart, drivers have this long to register again before they are removed from the CSINode. */
const RESTART_GRACE_MS = 30_000;
const INITIAL_RETRY_MS = 2_000;
const MAX_RETRY_MS = 30_000;

export interface DriversOptions {
  readonly client: Client;
  readonly nodes: Informer<Node>;
  readonly nodeName: string;
  /** Drivers that are part of the agent and have no socket, by name. They are only listed in the CSINode. */
  readonly builtIn?: ReadonlyMap<string, NodeInfo>;
  readonly clock: Clock;
  readonly log: Logger;
}

interface Instance {
  readonly name: string;
  readonly driver: CsiDriver;
  info: NodeInfo;
  readonly stopUpdates: () => void;
}

/** The node's CSI drivers, and their record in the API. https://kubernetes-csi.github.io/docs/node-driver-registrar.html */
export class Drivers {
  readonly #options: DriversOptions;
  #retryMs = INITIAL_RETRY_MS;
  readonly #lock = new KeyedLock();
  readonly #removeHandler: () => void;
  /** Oldest first. A driver may have two instances during a rolling update. */
  #instances: readonly Instance[] = [];
  /** The drivers that have registered since the start; undefined once the grace period is over. */
  #seen: Set<string> | undefined = new Set();
  readonly #grace: Timer;
  #retry: Timer | undefined;
  #stopped = false;

  constructor(options: DriversOptions) {
    this.#options = options;
    const check = ({ metadata }: Node) => metadata.name === options.nodeName && void this.#publishEventually();
    this.#removeHandler = options.nodes.addHandler({
      onAdd: check,
      onUpdate: (before, now) => before.metadata.uid !== now.metadata.uid && check(now),
    });
    this.#grace = options.clock.after(RESTART_GRACE_MS, () => {
      this.#seen = undefined;
      void this.#publishEventually();
    });
  }

  get(name: string): CsiDriver | undefined {
    return this.#instances.findLast((instance) => instance.name === name)?.driver;
  }

  /** Resolves once the driver is in the CSINode, with a function that deregisters it. */
  async register({ name, socket, versions, toPluginPath }: Plugin): Promise<() => Promise<void>> {
    const { client, nodeName } = this.#options;
    if (!versions.some((version) => /^v?1(\.|$)/.test(version)))
      throw new Error(`none of the versions [${versions.join(' ')}] of CSI driver ${name} is supported`);
    const driver = new CsiDriver(socket, toPluginPath);
    const deregister = () => {
      driver.close();
      this.#instances.find((instance) => instance.driver === driver)?.stopUpdates();
      this.#instances = this.#instances.filter((instance) => instance.driver !== driver);
      return this.#publishEventually();
    };
    try {
      const info = await driver.info();
      const problem = registrationProblem(await client.resource(nodes).get('', nodeName), info);
      if (problem) throw new Error(problem);
      const stopUpdates = startAllocatableUpdates(this.#options, name, () => this.#updateLimit(instance));
      if (this.#stopped) stopUpdates();
      const instance: Instance = { name, driver, info, stopUpdates };
      this.#instances = [...this.#instances, instance];
      this.#seen?.add(name);
      await this.#publish();
    } catch (error) {
      await deregister();
      throw error;
    }
    return deregister;
  }

  /** Asks a driver for its volume limit now. */
  async updateLimit(name: string): Promise<void> {
    const instance = this.#instances.findLast((one) => one.name === name);
    if (instance) await this.#updateLimit(instance);
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    this.#removeHandler();
    this.#grace.stop();
    this.#retry?.stop();
    for (const { driver, stopUpdates } of this.#instances) {
      stopUpdates();
      driver.close();
    }
    await this.#publish();
  }

  /** The rest of a driver's entry in the CSINode is immutable. */
  async #updateLimit(instance: Instance): Promise<void> {
    const info = await instance.driver.info().catch((error: unknown) => {
      this.#options.log.warn({ err: error, driver: instance.name }, 'cannot update the volume limit');
    });
    if (!info || info.maxVolumesPerNode === instance.info.maxVolumesPerNode) return;
    instance.info = { ...instance.info, maxVolumesPerNode: info.maxVolumesPerNode };
    await this.#publishEventually();
  }

  #publish(): Promise<void> {
    const { client, nodeName, builtIn = [] } = this.#options;
    return this.#lock.run(nodeName, async () => {
      if (this.#stopped) return;
      const registered = new Map([...this.#instances.map(({ name, info }) => [name, info] as const), ...builtIn]);
      await reconcileCsiNode(client, nodeName, registered, (name) => this.#seen?.has(name) === false);
      this.#retryMs = INITIAL_RETRY_MS;
    });
  }

  async #publishEventually(): Promise<void> {
    const { clock, log } = this.#options;
    await this.#publish().catch((error: unknown) => {
      log.warn({ err: error }, 'cannot update the CSINode, retrying');
      this.#retry?.stop();
      if (!this.#stopped) this.#retry = clock.after(this.#retryMs, () => void this.#publishEventually());
      this.#retryMs = Math.min(2 * this.#retryMs, MAX_RETRY_MS);
    });
  }
}
