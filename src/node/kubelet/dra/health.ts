import type { ResourceHealth } from '../../../kube/api/core/v1.gen.ts';
import type { Clock, Timer } from '../../../lib/async/clock.ts';
import { ownText } from '../../../lib/own-text.ts';
import type { HealthReport } from './schema.ts';

const DEFAULT_TIMEOUT_SECONDS = 30;
const MAX_TIMEOUT_SECONDS = 86_400;
/** The API's limit. */
const MAX_MESSAGE_BYTES = 1024;
const MAX_DEVICES = 16_384;

export type Health = Omit<ResourceHealth, 'resourceID'>;

/** The health that one driver has reported. A report that is not renewed in time expires to Unknown. */
export class DeviceHealth {
  readonly #clock: Clock;
  readonly #onChange: () => void;
  readonly #devices = new Map<string, { readonly health: Health; readonly expiry: Timer }>();

  constructor(clock: Clock, onChange: () => void) {
    this.#clock = clock;
    this.#onChange = onChange;
  }

  get(pool: string, device: string): Health {
    return this.#devices.get(`${pool}/${device}`)?.health ?? { health: 'Unknown' };
  }

  update(reports: readonly HealthReport[]): void {
    let changed = false;
    for (const { name, health: state, message, timeoutSeconds } of reports) {
      const key = `${name?.pool}/${name?.device}`;
      const before = this.#devices.get(key);
      if (!name || (!before && this.#devices.size >= MAX_DEVICES)) continue;
      const health = {
        health: typeof state === 'string' ? state : 'Unknown',
        ...(message && { message: truncate(message) }),
      };
      changed ||= before?.health.health !== health.health || before.health.message !== health.message;
      before?.expiry.stop();
      const seconds = Number(timeoutSeconds) > 0 ? Number(timeoutSeconds) : DEFAULT_TIMEOUT_SECONDS;
      const expiry = this.#clock.after(Math.min(seconds, MAX_TIMEOUT_SECONDS) * 1000, () => {
        this.#devices.delete(key);
        this.#onChange();
      });
      this.#devices.set(key, { health, expiry });
    }
    if (changed) this.#onChange();
  }

  clear(): void {
    if (this.#devices.size === 0) return;
    for (const { expiry } of this.#devices.values()) expiry.stop();
    this.#devices.clear();
    this.#onChange();
  }
}

function truncate(message: string): string {
  if (Buffer.byteLength(message) <= MAX_MESSAGE_BYTES) return message;
  const { read } = new TextEncoder().encodeInto(message, new Uint8Array(MAX_MESSAGE_BYTES - 3));
  return ownText(`${message.slice(0, read)}...`);
}
