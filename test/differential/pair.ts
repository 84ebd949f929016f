/** Sends the same requests to both servers, and shrinks those whose responses differ. */

import { deepEqual } from '../../src/kube/schema/json/equal.ts';
import { baselineMinor, type Minor } from '../../src/lib/kubernetes-version.ts';
import { factsOf } from './facts.ts';
import { childKeys, type JsonPath, valueAt, withValue } from './json-paths.ts';
import { judge, type Verdict } from './judge.ts';
import { type Kind, removeObject } from './kinds.ts';
import { REORDERED } from './known/rule.ts';
import { type Connection, isStoredWrite, type Request, type Response, Session } from './session.ts';

export interface Exchange extends Verdict {
  readonly peer: Response;
  readonly skiff: Response;
}

/** One kind on both servers. */
export class Pair {
  readonly #connections: readonly [peer: Connection, skiff: Connection];
  readonly #kind: Kind;
  readonly #minor: Minor;
  #sessions: readonly [peer: Session, skiff: Session];
  #hasObject = false;
  /** Skiff's last response that showed the stored object. */
  #stored: Response | undefined;
  /** Whether the peer then had its field managers in another order. */
  #isReordered = false;
  #written: readonly Request[] = [];

  constructor(peer: Connection, skiff: Connection, kind: Kind, minor = baselineMinor) {
    this.#minor = minor;
    this.#connections = [peer, skiff];
    this.#kind = kind;
    this.#sessions = [new Session(peer), new Session(skiff)];
  }

  async send(request: Request): Promise<Exchange> {
    this.#hasObject ||= isStoredWrite(request);
    const [peer, skiff] = await Promise.all([this.#sessions[0].send(request), this.#sessions[1].send(request)]);
    const [stored, written] = [this.#stored, this.#written];
    if (skiff.code < 300 && isStoredWrite(request)) this.#written = [...written, request];
    const isReordered = this.#isReordered || (!!stored && !deepEqual(managersOf(stored), managersOf(skiff)));
    const isObject = skiff.code < 300 && valueAt(skiff.body, ['kind']) === this.#kind.template.kind;
    if (isObject && (request.method === 'GET' || isStoredWrite(request))) {
      this.#stored = skiff;
      this.#isReordered = !deepEqual(managersOf(peer), managersOf(skiff));
    }
    if (deepEqual(peer, skiff)) return { peer, skiff, reasons: [], difference: undefined };
    const before = new Map(stored && [...factsOf(request, stored), [REORDERED, String(isReordered)] as const]);
    const context = { request, peer: factsOf(request, peer), skiff: factsOf(request, skiff), before, written };
    return { peer, skiff, ...judge(context, this.#minor) };
  }

  async reset(): Promise<void> {
    if (this.#hasObject) await Promise.all(this.#connections.map((connection) => removeObject(connection, this.#kind)));
    this.#hasObject = false;
    this.#stored = undefined;
    this.#written = [];
    this.#sessions = [new Session(this.#connections[0]), new Session(this.#connections[1])];
  }

  /** Sends the requests to servers without the object, and returns the last exchange. */
  async replay(requests: readonly Request[]): Promise<Exchange> {
    await this.reset();
    let last: Exchange | undefined;
    for (const request of requests) last = await this.send(request);
    if (!last) throw new Error('there is no request to replay');
    return last;
  }

  /** Removes requests, and then parts of bodies, while the last response differs in the same way. */
  async shrink(found: readonly Request[], signature: string, budget: number): Promise<readonly Request[]> {
    let requests = found;
    let left = budget;
    const accept = async (candidate: readonly Request[]): Promise<boolean> => {
      left -= candidate.length;
      const holds = left >= 0 && (await this.replay(candidate)).difference?.signature === signature;
      if (holds) requests = candidate;
      return holds;
    };
    const steps = requests.length > 2 ? [requests.length - 2, 1] : [];
    for (const size of steps) {
      for (let at = requests.length - 1 - size; at >= 1; at -= size) {
        // Without the wait for a condition, the outcome is a race.
        if (!requests.slice(at, at + size).some(({ untilCondition }) => untilCondition))
          await accept(requests.toSpliced(at, size));
      }
    }
    const prune = async (indexes: readonly number[], path: JsonPath): Promise<void> => {
      const keys = new Set(indexes.flatMap((index) => childKeys(valueAt(requests[index]?.body, path))));
      for (const key of [...keys].reverse()) {
        const child = [...path, key];
        if (left < 0 || /^(apiVersion|kind|metadata.name)$/.test(child.join('.'))) continue;
        const without = requests.map((request, index) =>
          indexes.includes(index) && valueAt(request.body, child) !== undefined
            ? { ...request, body: withValue(request.body, child, undefined) }
            : request,
        );
        if (child.join() === 'metadata' || !(await accept(without))) await prune(indexes, child);
      }
    };
    // An immutable field can only go from all requests at once.
    await prune([...requests.keys()], []);
    if (requests.length > 1) for (const index of [...requests.keys()].reverse()) await prune([index], []);
    return requests;
  }
}

function managersOf({ body }: Response): unknown[] {
  const entries = valueAt(body, ['metadata', 'managedFields']);
  return Array.isArray(entries)
    ? entries.map((entry) => [valueAt(entry, ['manager']), valueAt(entry, ['subresource'])])
    : [];
}
