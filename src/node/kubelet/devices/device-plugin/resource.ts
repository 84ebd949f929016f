import type { Clock, Timer } from '../../../../lib/async/clock.ts';
import type { Logger } from '../../../../lib/log.ts';
import { retryDelays } from '../../../container-runtime/util/backoff.ts';
import type { DevicePluginClient, PluginOptions } from './client.ts';
import type { Device } from './schema.ts';

/** After an agent restart, the node keeps advertising its devices for this long, so that plugins can register again. */
export const RESTART_GRACE_MS = 30_000;
/** Capacity outlasts a plugin by this much; allocatable does not. */
const ABSENCE_GRACE_MS = 300_000;
const INITIAL_RECONNECT_MS = 2_000;
const MAX_RECONNECT_MS = 30_000;

export interface Amounts {
  readonly capacity: number;
  readonly allocatable: number;
}

export interface ConnectedPlugin extends PluginOptions {
  readonly client: DevicePluginClient;
}

export interface ResourceOptions {
  readonly clock: Clock;
  readonly log: Logger;
  readonly onChange: () => void;
  /** Called at intervals once the plugin has been gone for long. */
  readonly onAbandoned: () => void;
}

/** One extended resource: its plugin, if that is connected, and the devices that it reported. */
export class DeviceResource {
  readonly name: string;
  readonly #options: ResourceOptions;
  #plugin: ConnectedPlugin | undefined;
  /** Undefined while the plugin's stream is down. */
  #devices: ReadonlyMap<string, Device> | undefined;
  #amounts: Amounts | undefined;
  #absence: Timer | undefined;

  constructor(name: string, restored: Amounts | undefined, options: ResourceOptions) {
    this.name = name;
    this.#options = options;
    this.#amounts = restored;
    this.#absence = options.clock.after(RESTART_GRACE_MS, () => this.#lost());
  }

  /**
   * Undefined until the plugin has listed its devices or is overdue, if no checkpoint has them. The Node then keeps what
   * it advertises: a zero would reject the pods that the scheduler has just assigned.
   */
  get amounts(): Amounts | undefined {
    return this.#amounts;
  }

  /** Throws unless the plugin is connected and has listed its devices. */
  plugin(): ConnectedPlugin {
    if (this.#plugin && this.#devices) return this.#plugin;
    throw new Error(`the device plugin for ${this.name} is not registered; check its pod`);
  }

  device(id: string): Device | undefined {
    return this.#devices?.get(id);
  }

  health(id: string): 'Healthy' | 'Unhealthy' | 'Unknown' {
    if (!this.#devices) return 'Unknown';
    return this.device(id)?.health === 'Healthy' ? 'Healthy' : 'Unhealthy';
  }

  healthyIds(): string[] {
    return [...(this.#devices?.keys() ?? [])].filter((id) => this.health(id) === 'Healthy');
  }

  /** A plugin replaces its predecessor. */
  attach(plugin: ConnectedPlugin): void {
    this.#plugin?.client.close();
    this.#plugin = plugin;
    void this.#follow(plugin);
  }

  detach(plugin: ConnectedPlugin): void {
    if (this.#plugin !== plugin) return;
    this.#close();
    if (this.#devices) this.#lost();
  }

  stop(): void {
    this.#close();
    this.#absence?.stop();
  }

  #close(): void {
    this.#plugin?.client.close();
    this.#plugin = undefined;
  }

  async #follow(plugin: ConnectedPlugin): Promise<void> {
    const { clock, log } = this.#options;
    const delays = retryDelays(clock, INITIAL_RECONNECT_MS, MAX_RECONNECT_MS);
    while (this.#plugin === plugin) {
      const error = await plugin.client.watch((devices) => this.#update(devices));
      if (this.#plugin !== plugin) return;
      if (this.#devices) {
        log.warn({ resource: this.name, why: error?.message }, 'device plugin disconnected');
        this.#lost();
      }
      await clock.sleep(delays.next());
    }
  }

  #update(devices: readonly Device[]): void {
    this.#absence?.stop();
    this.#devices = new Map(devices.map((device) => [device.id, device]));
    this.#setAmounts(this.#devices.size, this.healthyIds().length);
  }

  #lost(): void {
    this.#devices = undefined;
    this.#setAmounts(this.#amounts?.capacity ?? 0, 0);
    this.#awaitReturn();
  }

  /** After a grace period advertises zero capacity, and after another drops the resource, so the Node gets the zero. */
  #awaitReturn(): void {
    this.#absence?.stop();
    this.#absence = this.#options.clock.after(ABSENCE_GRACE_MS, () => {
      this.#awaitReturn();
      if (this.#amounts?.capacity) this.#setAmounts(0, 0);
      else this.#options.onAbandoned();
    });
  }

  #setAmounts(capacity: number, allocatable: number): void {
    this.#amounts = { capacity, allocatable };
    this.#options.onChange();
  }
}
