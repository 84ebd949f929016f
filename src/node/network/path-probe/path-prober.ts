import { SyncLoop, type SyncLoopContext } from '../../../kube/client/sync-loop.ts';
import { familyOf } from '../../../lib/net/ip.ts';
import { testPodOf } from '../../dataplane/host-state.ts';
import { checkPath, type PathType } from './check-path.ts';
import type { ProbeSockets } from './sockets.ts';

/** A pod CIDR of another node. */
export interface ProbeTarget {
  readonly cidr: string;
  readonly path: PathType;
  /** The link of the direct route. Absent: there is no choice of path, and the peer only gets answers. */
  readonly link?: string;
  /** The peer's gateway that is pinged through the tunnel, which carries both families alike. */
  readonly tunnelGateway: string;
}

export interface PathProberOptions extends SyncLoopContext {
  readonly tunnel: string;
  readonly sockets: ProbeSockets;
  /** Hard to guess, so that a pod cannot forge an answer. */
  readonly newId: () => string;
  /** Resolves when the route has changed. */
  readonly usePath: (cidr: string, path: PathType) => Promise<void>;
}

const ROUND_MS = 5000;
const CHECKS_PER_ROUND = 32;
/** Bounds the rounds that peers can ask for. */
const PAUSE_MS = 200;
const ANSWER_TIMEOUT_MS = 500;

/**
 * Checks the paths to other machines in turn, and answers their checks. A message is "ping PATH ID", "pong PATH ID" or
 * "moved PATH", which asks the receiver to check the sender next.
 */
export class PathProber {
  readonly #options: PathProberOptions;
  readonly #loop: SyncLoop;
  readonly #listeners = new Map<string, () => void>();
  readonly #awaited = new Map<string, () => void>();
  /** The gateways to check, the longest unchecked first. */
  readonly #queue = new Set<string>();
  readonly #urgent = new Set<string>();
  #gateways: readonly string[] = [];
  #targets: ReadonlyMap<string, ProbeTarget> = new Map();
  #isStopped = false;

  constructor(options: PathProberOptions) {
    this.#options = options;
    this.#loop = new SyncLoop('the probes of other nodes', options, () => this.#round(), { pauseMs: () => PAUSE_MS });
  }

  /** `gateways` are this node's, and `targets` are keyed by the peers'. */
  update(gateways: readonly string[], targets: ReadonlyMap<string, ProbeTarget>): void {
    const wanted = targets.size > 0 ? gateways : [];
    const hasMoved = wanted.join() !== this.#gateways.join();
    [this.#gateways, this.#targets] = [wanted, targets];
    for (const set of [this.#queue, this.#urgent])
      for (const peer of set) if (!targets.get(peer)?.link) set.delete(peer);
    for (const [peer, { link }] of targets) {
      if (!link || this.#queue.has(peer)) continue;
      this.#queue.add(peer);
      this.#urgent.add(peer);
    }
    if (hasMoved || this.#urgent.size > 0) this.#loop.trigger();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#loop.stop();
    for (const close of this.#listeners.values()) close();
  }

  async #round(): Promise<number | undefined> {
    await this.#listen();
    if (this.#queue.size === 0) return undefined;
    const due = (this.#urgent.size > 0 ? this.#urgent : this.#queue).values().take(CHECKS_PER_ROUND).toArray();
    for (const peer of due) {
      this.#urgent.delete(peer);
      this.#queue.delete(peer);
      this.#queue.add(peer);
    }
    const moved = await Promise.all(due.map((peer) => this.#check(peer)));
    // A new filter is likely to affect the remaining nodes too.
    return moved.includes(true) || this.#urgent.size > 0 ? 0 : ROUND_MS;
  }

  async #listen(): Promise<void> {
    for (const [address, close] of this.#listeners) {
      if (this.#gateways.includes(address)) continue;
      close();
      this.#listeners.delete(address);
    }
    for (const address of this.#gateways.filter((one) => !this.#listeners.has(one)))
      this.#listeners.set(
        address,
        await this.#options.sockets.listen(
          address,
          (...message) => this.#receive(...message),
          (from) => this.#isTestPod(from),
        ),
      );
  }

  async #check(peer: string): Promise<boolean> {
    const { sockets, usePath, log } = this.#options;
    const [target, own] = [this.#targets.get(peer), this.#ownGateway(peer)];
    if (!target || !own) return false;
    const path = await checkPath(target.path, {
      ping: (through) => this.#ping(through, through === 'vxlan' ? target.tunnelGateway : peer),
      isReachable: async () => this.#isStopped || sockets.knock(own, peer),
    });
    if (path === target.path || this.#isStopped) return false;
    log.info({ podCIDR: target.cidr, path }, 'changing the path to the pods of another node');
    // First, so that both nodes change their routes at nearly the same time.
    this.#send(`moved ${path}`, path, peer);
    await usePath(target.cidr, path);
    return true;
  }

  async #ping(path: PathType, peer: string): Promise<boolean> {
    if (this.#isStopped) return false;
    const id = this.#options.newId();
    const { promise, resolve } = Promise.withResolvers<boolean>();
    const timer = this.#options.clock.after(ANSWER_TIMEOUT_MS, () => resolve(false));
    this.#awaited.set(id, () => resolve(true));
    this.#send(`ping ${path} ${id}`, path, peer);
    return promise.finally(() => {
      timer.stop();
      this.#awaited.delete(id);
    });
  }

  #receive(text: string, peer: string): void {
    const [verb, path, id = ''] = text.split(' ');
    const target = this.#targets.get(peer);
    if (!target || (path !== 'direct' && path !== 'vxlan')) return;
    if (verb === 'ping') this.#send(`pong ${path} ${id}`, path, peer);
    else if (verb === 'pong') this.#awaited.get(id)?.();
    else if (verb === 'moved' && target.link && target.path !== path) {
      this.#urgent.add(peer);
      this.#loop.trigger();
    }
  }

  #send(text: string, path: PathType, peer: string): void {
    const link = path === 'vxlan' ? this.#options.tunnel : this.#targets.get(peer)?.link;
    const own = this.#ownGateway(peer);
    if (link && own) this.#options.sockets.send(text, link, own, peer);
  }

  #isTestPod(address: string): boolean {
    return this.#targets.values().some(({ cidr }) => testPodOf(cidr) === address);
  }

  #ownGateway(peer: string): string | undefined {
    return this.#gateways.find((address) => familyOf(address) === familyOf(peer));
  }
}
