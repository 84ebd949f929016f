import { type FSWatcher, watch } from 'node:fs';
import { mkdir, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { Node } from '../../../api/core/v1.gen.ts';
import { runController } from '../../../client/controller.ts';
import type { Informer } from '../../../client/informer.ts';
import { WorkQueue } from '../../../client/work-queue.ts';
import type { Clock } from '../../../utils/clock.ts';
import type { Logger } from '../../../utils/log.ts';
import { loadProto } from '../../../utils/proto.ts';
import { callUnary, methods, openChannel } from '../../util/grpc.ts';
import type { CsiNodeObject } from './csi-node.ts';
import { CsiDriver } from './driver.ts';
import type { CsiPaths } from './paths.ts';
import { registrationProto } from './schema.ts';

const TIMEOUT = 10_000;
/** In the queue, where all others are names of sockets. */
const NODE = '';

interface PluginInfo {
  readonly type: string;
  readonly name: string;
  /** The driver's own socket; "" where it is the one that was asked. */
  readonly endpoint: string;
  readonly supportedVersions: readonly string[];
}

export interface DriversOptions {
  readonly paths: CsiPaths;
  readonly node: CsiNodeObject;
  /** Has the node that drivers register for. */
  readonly nodes: Informer<Node>;
  readonly nodeName: string;
  readonly clock: Clock;
  readonly log: Logger;
}

/**
 * The CSI drivers of a node: each registers with a socket in a directory that the kubelet watches, and is there as long as
 * its socket is.
 * https://kubernetes-csi.github.io/docs/node-driver-registrar.html
 */
export class Drivers {
  readonly #options: DriversOptions;
  readonly #queue: WorkQueue;
  readonly #registration = methods(
    loadProto('pluginregistration', registrationProto),
    'pluginregistration.Registration',
  );
  /** By name. */
  readonly #drivers = new Map<string, CsiDriver>();
  /** The names of the drivers behind the sockets in the directory. */
  readonly #sockets = new Map<string, string>();
  #controller: { stop(): Promise<void> } | undefined;
  #watcher: FSWatcher | undefined;
  #removeHandler = () => {};

  constructor(options: DriversOptions) {
    this.#options = options;
    this.#queue = new WorkQueue({ name: 'csi-drivers', clock: options.clock });
  }

  async start(): Promise<void> {
    const { log, node, nodeName, nodes, paths } = this.#options;
    const dir = paths.registry;
    await mkdir(dir, { recursive: true, mode: 0o755 });
    this.#controller = runController({
      name: 'csi-drivers',
      queue: this.#queue,
      workers: 1,
      log,
      reconcile: async (socket) => {
        if (socket !== NODE) return this.#inspectSocket(socket);
        await node.ensure();
        // A node that was deleted and comes back knows nothing of its drivers.
        for (const known of this.#sockets.keys()) this.#queue.add(known);
      },
    });
    const check = ({ metadata }: Node) => {
      if (metadata.name === nodeName) this.#queue.add(NODE);
    };
    this.#removeHandler = nodes.addHandler({
      onAdd: check,
      onUpdate: (before, now) => before.metadata.uid !== now.metadata.uid && check(now),
    });
    this.#watcher = watch(dir, (_, file) => file && this.#queue.add(file));
    for (const file of await readdir(dir)) this.#queue.add(file);
  }

  get(name: string): CsiDriver | undefined {
    return this.#drivers.get(name);
  }

  async stop(): Promise<void> {
    this.#watcher?.close();
    this.#removeHandler();
    await this.#controller?.stop();
    for (const driver of this.#drivers.values()) driver.close();
  }

  async #inspectSocket(file: string): Promise<void> {
    const { log, node, paths } = this.#options;
    const entries = await readdir(paths.registry, { withFileTypes: true });
    const isThere = entries.some((entry) => entry.name === file && entry.isSocket()) && !file.startsWith('.');
    const known = this.#sockets.get(file);
    if (isThere) {
      const name = await this.#register(join(paths.registry, file));
      if (name) this.#sockets.set(file, name);
    } else if (known !== undefined) {
      log.info({ driver: known }, 'CSI driver deregistered');
      this.#drivers.get(known)?.close();
      this.#drivers.delete(known);
      this.#sockets.delete(file);
      await node.remove(known);
    }
  }

  /** Answers with the driver's name; undefined for plugins of other kinds. */
  async #register(socket: string): Promise<string | undefined> {
    const { log, node, paths } = this.#options;
    const channel = openChannel(socket);
    const ask = <R>(name: string, request: object) => callUnary<R>(channel, this.#registration, name, request, TIMEOUT);
    try {
      const { type, name, endpoint, supportedVersions } = await ask<PluginInfo>('GetInfo', {});
      if (type !== 'CSIPlugin') return undefined;
      try {
        if (!supportedVersions.some((version) => /^v?1(\.|$)/.test(version)))
          throw new Error(`none of the versions [${supportedVersions.join(' ')}] of CSI driver ${name} is supported`);
        const own = paths.ownPath(endpoint || socket);
        const driver = new CsiDriver(own.path, own.seen);
        await node.add(name, await driver.info());
        this.#drivers.get(name)?.close();
        this.#drivers.set(name, driver);
      } catch (error) {
        await ask('NotifyRegistrationStatus', { pluginRegistered: false, error: (error as Error).message });
        throw error;
      }
      await ask('NotifyRegistrationStatus', { pluginRegistered: true, error: '' });
      log.info({ driver: name }, 'CSI driver registered');
      return name;
    } finally {
      channel.close();
    }
  }
}
