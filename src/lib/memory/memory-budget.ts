import type { Clock } from '../async/clock.ts';
import { FairSemaphore, type Permit } from '../async/fair-semaphore.ts';

/** Those who share one part of a budget. */
export interface Tenant {
  readonly name: string;
  /** It may use the reserve, and its overhead does not count. */
  readonly isPrivileged: boolean;
}

export interface BudgetSize {
  /** For what can be dropped at any time, such as bodies, responses and queued events. */
  readonly bufferBytes: number;
  /** For computations, which cannot be interrupted and therefore wait for their turn. */
  readonly workBytes: number;
}

/** Of the buffers. */
const RESERVE_SHARE = 1 / 4;
/** An eviction frees some slack, so that the next byte does not start another. */
const EVICT_DOWN_TO = 15 / 16;
/** For one tenant's large uploads. However much memory there is, more at once would not be written sooner. */
export const MAX_UPLOAD_BYTES = 96 * 1024 * 1024;
const LARGE_GROWTH_BYTES = 32 * 1024;
/** A claim that waits longer for its work is evicted. */
export const MAX_WAIT_MS = 15_000;

/** What one tenant holds. */
class Account {
  readonly tenant: Tenant;
  bytes = 0;
  uploadBytes = 0;
  /** Unordered. Each claim knows its index, which makes removal cheaper than in a Set. */
  readonly claims: Claim[] = [];
  /** Objects that its claims retain. Each counts once. */
  readonly retained = new Map<object, { readonly bytes: number; claims: number }>();

  constructor(tenant: Tenant) {
    this.tenant = tenant;
  }
}

/**
 * One limit for memory in flight, divided among tenants. A tenant may use all the buffers that others leave free. When
 * they are full, the largest tenant loses its largest claims, and one that is within an equal share loses none. Nobody
 * waits for buffers, and work is granted whole, so claims cannot deadlock.
 */
export class MemoryBudget {
  readonly clock: Clock;
  onEviction: ((tenant: Tenant) => void) | undefined;
  /** Called for each large addition to a claim. An evicted one's memory stays in use until a garbage collection. */
  onLargeGrowth?: (bytes: number) => void;
  /** Orders the claims by their last activity. */
  ticks = 0;
  readonly #accounts = new Map<string, Account>();
  readonly #work = new FairSemaphore(1);
  readonly #privilegedWork = new FairSemaphore(1);
  #limit = 0;
  #ordinaryLimit = 0;
  #bytes = 0;
  #ordinaryBytes = 0;
  #isEvicting = false;

  constructor(size: BudgetSize, clock: Clock) {
    this.clock = clock;
    this.resize(size);
  }

  get bufferedBytes(): number {
    return this.#bytes;
  }

  get workBytes(): number {
    return this.#work.held + this.#privilegedWork.held;
  }

  /** The most that one estimate counts, so that a request of any size fits when it is alone. */
  get maxEstimateBytes(): number {
    return Math.floor(this.#ordinaryLimit / 2);
  }

  bytesOf(tenant: Tenant): number {
    return this.#accounts.get(tenant.name)?.bytes ?? 0;
  }

  resize({ bufferBytes, workBytes }: BudgetSize): void {
    this.#limit = bufferBytes;
    this.#ordinaryLimit = bufferBytes * (1 - RESERVE_SHARE);
    this.#work.resize(Math.floor(workBytes / 2));
    this.#privilegedWork.resize(Math.floor(workBytes / 2));
    this.enforce(undefined);
  }

  open(tenant: Tenant): Claim {
    return new Claim(this, this.accountOf(tenant), undefined);
  }

  /* ---- for Claim ---- */

  accountOf(tenant: Tenant): Account {
    let account = this.#accounts.get(tenant.name);
    if (!account) {
      account = new Account(tenant);
      this.#accounts.set(tenant.name, account);
    }
    return account;
  }

  forget(account: Account): void {
    this.#accounts.delete(account.tenant.name);
  }

  count(account: Account, bytes: number): void {
    account.bytes += bytes;
    this.#bytes += bytes;
    if (!account.tenant.isPrivileged) this.#ordinaryBytes += bytes;
  }

  acquireWork({ name, isPrivileged }: Tenant, bytes: number, onGranted: () => void): Permit {
    return (isPrivileged ? this.#privilegedWork : this.#work).acquire(name, bytes, onGranted);
  }

  /** Evicts claims if the buffers are over their limit. `grown` caused that. */
  enforce(grown: Claim | undefined): void {
    if ((this.#bytes <= this.#limit && this.#ordinaryBytes <= this.#ordinaryLimit) || this.#isEvicting) return;
    this.#isEvicting = true;
    try {
      const victims = new Map<Account, Claim[]>();
      for (let claim = this.#nextVictim(victims, grown); claim; claim = this.#nextVictim(victims, grown)) {
        claim.evict();
        // A refusal undoes the growth, and nobody else has to pay for it.
        if (claim === grown && this.#bytes <= this.#limit && this.#ordinaryBytes <= this.#ordinaryLimit) return;
      }
    } finally {
      this.#isEvicting = false;
    }
  }

  /** `victims` keeps each account's sorted claims between calls. */
  #nextVictim(victims: Map<Account, Claim[]>, grown: Claim | undefined): Claim | undefined {
    const [limit, ordinaryLimit] = [this.#limit * EVICT_DOWN_TO, this.#ordinaryLimit * EVICT_DOWN_TO];
    if (this.#bytes <= limit && this.#ordinaryBytes <= ordinaryLimit) return undefined;
    const exceedsReserve = this.#bytes > limit && this.#bytes - this.#ordinaryBytes > limit - ordinaryLimit;
    const equalShare = ordinaryLimit / this.#accounts.size;
    const candidates = [...this.#accounts.values()].filter(
      ({ bytes, tenant }) => bytes > equalShare && (exceedsReserve || !tenant.isPrivileged),
    );
    for (const account of candidates.sort((a, b) => b.bytes - a.bytes)) {
      const sorted = victims.get(account) ?? [];
      while (sorted.at(-1)?.isEvictable === false) sorted.pop();
      // Also later, since evicting the requests of a connection makes it evictable.
      const claims = sorted.length > 0 ? sorted : inEvictionOrder(account.claims, grown);
      victims.set(account, claims);
      if (claims.length > 0) return claims.pop();
    }
    return undefined;
  }
}

/**
 * The first victim is last: the largest by powers of two, and among those the one that has been idle longest. A request
 * that can still be refused counts double when it grows, so that started ones finish.
 */
function inEvictionOrder(claims: readonly Claim[], grown: Claim | undefined): Claim[] {
  const sizeClass = (claim: Claim) => Number(claim === grown && claim.isRefusable) - Math.clz32(claim.bytes / 1024);
  return claims
    .filter(({ isEvictable }) => isEvictable)
    .sort((a, b) => sizeClass(a) - sizeClass(b) || b.activeAt - a.activeAt);
}

/**
 * The memory of one connection or request. Each method that adds bytes may evict claims, this one included. After
 * `isClosed`, they do nothing.
 */
export class Claim {
  /** Must drop the memory. The claim is closed by then. */
  onEvicted: (() => void) | undefined;
  /** Nothing has been executed or sent, so an eviction can be answered with "try again". */
  isRefusable = false;
  /** It waits in a queue of the server. */
  isWaiting = false;
  isClosed = false;
  activeAt = 0;
  readonly #budget: MemoryBudget;
  readonly #parent: Claim | undefined;
  #account: Account;
  #index: number;
  #children = 0;
  #data = 0;
  /** The part of `#data` that is a large upload. */
  #upload = 0;
  #overhead = 0;
  #unsent = 0;
  #retained: Set<object> | undefined;
  #retainedBytes = 0;
  #isWorking = false;
  /** The part of `#data` that small work has added. */
  #smallWork = 0;
  #permit: Permit | undefined;
  #stopWaiting: (() => void) | undefined;

  constructor(budget: MemoryBudget, account: Account, parent: Claim | undefined) {
    this.#budget = budget;
    this.#parent = parent;
    this.#account = account;
    this.#index = account.claims.push(this) - 1;
  }

  get tenant(): Tenant {
    return this.#account.tenant;
  }

  /** Including what it shares with other claims. */
  get bytes(): number {
    return this.#ownBytes + this.#retainedBytes;
  }

  get #ownBytes(): number {
    return this.tenant.isPrivileged ? this.#data : this.#data + this.#overhead;
  }

  get isEvictable(): boolean {
    return !this.isClosed && !this.#isWorking && this.#children === 0 && this.bytes > 0;
  }

  /** A claim of the same tenant. This one is not evicted while it has any. */
  child(): Claim {
    if (this.isClosed) return this.#budget.open(this.tenant);
    this.#children++;
    return new Claim(this.#budget, this.#account, this);
  }

  /** Records progress, which makes others of the same size go first. */
  touch(): void {
    this.activeAt = ++this.#budget.ticks;
  }

  /** A negative number returns bytes. */
  add(bytes: number): void {
    if (this.isClosed) return;
    this.#data += bytes;
    this.#changed(bytes);
  }

  /** Like `add`, but also evicts this claim if its tenant exceeds MAX_UPLOAD_BYTES. */
  addUpload(bytes: number): void {
    if (this.isClosed) return;
    this.#countUpload(bytes);
    if (this.#account.uploadBytes > MAX_UPLOAD_BYTES && !this.tenant.isPrivileged) this.evict();
    else this.add(bytes);
  }

  #countUpload(bytes: number): void {
    this.#upload += bytes;
    this.#account.uploadBytes += bytes;
  }

  /** Adds at most `maxEstimateBytes`. */
  addEstimate(bytes: number): void {
    this.add(this.limited(bytes));
  }

  limited(bytes: number): number {
    return Math.min(Math.ceil(bytes), this.#budget.maxEstimateBytes);
  }

  /** For what every connection or stream costs. That of privileged tenants grows with the cluster, and is not counted. */
  addOverhead(bytes: number): void {
    if (this.isClosed) return;
    this.#overhead += bytes;
    if (!this.tenant.isPrivileged) this.#changed(bytes);
  }

  /** The overhead of a transport's buffers, which replaces the last value. */
  setBuffered(bytes: number): void {
    const more = bytes - this.#unsent;
    this.#unsent = bytes;
    if (more !== 0) this.addOverhead(more);
  }

  /** Counts an object that other claims may hold too. */
  retain(object: object, bytes: number): void {
    if (this.isClosed || this.#retained?.has(object)) return;
    this.#retained ??= new Set();
    this.#retained.add(object);
    const known = this.#account.retained.get(object);
    if (known) known.claims++;
    else this.#account.retained.set(object, { bytes, claims: 1 });
    this.#retainedBytes += known?.bytes ?? bytes;
    if (!known) this.#changed(bytes);
  }

  release(object: object): void {
    const known = this.#retained?.delete(object) ? this.#account.retained.get(object) : undefined;
    if (!known) return;
    this.#retainedBytes -= known.bytes;
    if (--known.claims > 0) return;
    this.#account.retained.delete(object);
    this.#budget.count(this.#account, -known.bytes);
  }

  /** Its parent moves too. Call it before anything is retained or work starts. */
  moveTo(tenant: Tenant): void {
    if (this.isClosed || tenant.name === this.tenant.name) return;
    const upload = this.#upload;
    this.#leave();
    this.#account = this.#budget.accountOf(tenant);
    this.#countUpload(upload);
    this.#index = this.#account.claims.push(this) - 1;
    this.#changed(this.#ownBytes);
    this.#parent?.moveTo(tenant);
  }

  /** Starts work that is too small to wait for, from the buffers. It has not started if the claim is closed afterwards. */
  startSmallWork(bytes: number): void {
    this.add(bytes);
    if (this.isClosed) return;
    this.#smallWork += bytes;
    this.#begin();
  }

  /** Waits for a turn. The work includes the data so far. It has not started if the claim is closed afterwards. */
  startWork(bytes: number): Promise<void> {
    if (this.isClosed || this.#isWorking) return Promise.resolve();
    const { promise, resolve } = Promise.withResolvers<void>();
    const timer = this.#budget.clock.after(MAX_WAIT_MS, () => this.evict());
    this.isWaiting = true;
    this.#stopWaiting = () => {
      this.isWaiting = false;
      timer.stop();
      resolve();
    };
    this.#permit = this.#budget.acquireWork(this.tenant, bytes, () => {
      this.#stopWaiting?.();
      this.add(-this.#data);
      this.#countUpload(-this.#upload);
      this.#begin();
    });
    return promise;
  }

  #begin(): void {
    this.#isWorking = true;
    this.isRefusable = false;
  }

  /** Idempotent. */
  finishWork(): void {
    if (!this.#isWorking) return;
    this.#isWorking = false;
    this.#permit?.release();
    if (this.isClosed) this.#free();
    else this.add(-this.#smallWork);
    this.#smallWork = 0;
  }

  evict(): void {
    if (this.isClosed) return;
    this.close();
    this.#budget.onEviction?.(this.tenant);
    this.onEvicted?.();
  }

  /** Idempotent. Work goes on without its client, so its bytes count until it is finished. */
  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    if (!this.#isWorking) this.#free();
  }

  #free(): void {
    this.#stopWaiting?.();
    this.#permit?.release();
    if (this.#retained) for (const object of this.#retained) this.release(object);
    if (this.#parent) this.#parent.#children--;
    this.#leave();
  }

  #leave(): void {
    const { claims } = this.#account;
    this.#budget.count(this.#account, -this.#ownBytes);
    this.#countUpload(-this.#upload);
    const last = claims.pop();
    if (last && last !== this) {
      claims[this.#index] = last;
      last.#index = this.#index;
    }
    if (claims.length === 0) this.#budget.forget(this.#account);
  }

  #changed(bytes: number): void {
    this.#budget.count(this.#account, bytes);
    this.touch();
    if (bytes > 0) this.#budget.enforce(this);
    if (bytes >= LARGE_GROWTH_BYTES) this.#budget.onLargeGrowth?.(bytes);
  }
}
