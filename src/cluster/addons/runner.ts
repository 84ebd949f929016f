import type { Client } from '../../client/client.ts';
import { InformerFactory } from '../../client/informer.ts';
import type { AddonContext, AddonPermissions, NodeAddon } from '../../component-base/addon.ts';
import { ComponentManager } from '../../component-base/component.ts';
import type { Clock } from '../../utils/clock.ts';
import type { Logger } from '../../utils/log.ts';
import { messageOf } from '../../utils/message-of.ts';
import { mayWatch } from './rbac.ts';

/** The process that add-ons run in. */
export interface AddonHost {
  /** Returns a new client that acts as `user`. */
  clientFor(user: string, userAgent: string): Client;
  /** The process's own informers, which add-ons share as far as their permissions go. */
  readonly informers: InformerFactory;
  readonly clock: Clock;
  readonly log: Logger;
}

/** The piece of an add-on that runs in one kind of process. */
export interface AddonPart {
  readonly name: string;
  readonly user: string;
  readonly permissions: AddonPermissions;
  start(context: AddonContext): Promise<NodeAddon>;
}

/** Creates the client and informers of a part; `manager` closes them. */
export function openContext(host: AddonHost, part: Omit<AddonPart, 'start'>, manager: ComponentManager): AddonContext {
  const { clock } = host;
  const log = host.log.child({ component: part.name });
  const client = host.clientFor(part.user, `skiff-${part.name}`);
  manager.defer('client', () => client.close());
  const informers = new InformerFactory(client, {
    clock,
    log,
    shared: (type, options) => (mayWatch(part.permissions, type) ? host.informers.find(type, options) : undefined),
  });
  manager.add('informers', informers).start();
  return { client, informers, clock, log };
}

/** Starts and stops the parts of add-ons in one process. Calls must not overlap. */
export class AddonRunner {
  readonly #host: AddonHost;
  readonly #parts: readonly AddonPart[];
  readonly #running = new Map<string, { readonly manager: ComponentManager; readonly instance: NodeAddon }>();

  constructor(host: AddonHost, parts: readonly AddonPart[]) {
    this.#host = host;
    this.#parts = parts;
  }

  /** Returns the error messages by add-on name. One failure does not affect the others; the next call retries it. */
  async sync(isEnabled: (name: string) => boolean): Promise<Map<string, string>> {
    const failures = new Map<string, string>();
    const syncPart = (part: AddonPart) => (isEnabled(part.name) ? this.#start(part) : this.#disable(part));
    await Promise.all(
      this.#parts.map((part) => syncPart(part).catch((error: unknown) => failures.set(part.name, messageOf(error)))),
    );
    return failures;
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#running.values()].map(({ manager }) => manager.stop()));
    this.#running.clear();
  }

  async #start(part: AddonPart): Promise<void> {
    if (this.#running.has(part.name)) return;
    await ComponentManager.run(async (manager) => {
      const instance = manager.add(part.name, await part.start(openContext(this.#host, part, manager)));
      this.#running.set(part.name, { manager, instance });
    });
  }

  async #disable({ name }: AddonPart): Promise<void> {
    const running = this.#running.get(name);
    if (!running) return;
    this.#running.delete(name);
    await running.manager.stop();
    await running.instance.cleanUp?.();
    this.#host.log.info({ addon: name }, 'add-on stopped');
  }
}

export function throwFailures(failures: ReadonlyMap<string, string>): void {
  if (failures.size > 0) throw new Error([...failures].map(([name, why]) => `add-on ${name}: ${why}`).join('; '));
}
