/** Runs scenarios of one kind, and collects the differences by signature. */

import { createHash } from 'node:crypto';
import { Chance } from '../fuzz/chance.ts';
import type { Difference } from './facts.ts';
import type { Kind } from './kinds.ts';
import type { Pair } from './pair.ts';
import { Experience, Scenario } from './scenario.ts';
import { isStoredWrite, type Request } from './session.ts';

export interface Finding {
  readonly kind: string;
  /** From an empty server to the request whose responses differ. */
  readonly requests: readonly Request[];
  /** Of the peer's last response. */
  readonly code: number;
  readonly difference: Difference;
}

export class Results {
  readonly kinds = new Map<string, { sent: number; accepted: number }>();
  /** By signature, with the smallest example from the kind that showed it first. */
  readonly groups = new Map<string, { readonly count: number; readonly finding: Finding }>();
  /** Counts by reason. */
  readonly known = new Map<string, number>();

  add(finding: Finding): void {
    const { signature } = finding.difference;
    const { count, finding: first } = this.groups.get(signature) ?? { count: 0, finding };
    const size = ({ requests }: Finding) => JSON.stringify(requests).length;
    const isBetter = finding.kind === first.kind && size(finding) < size(first);
    this.groups.set(signature, { count: count + 1, finding: isBetter ? finding : first });
  }
}

/** A kind's requests depend only on the seed and the peer's responses, not on the other kinds in the run. */
export async function explore(pair: Pair, kind: Kind, seed: number, requests: number, results: Results): Promise<void> {
  const chance = new Chance(createHash('sha256').update(`${seed} ${kind.id}`).digest().readUInt32BE());
  const counts = { sent: 0, accepted: 0 };
  results.kinds.set(kind.id, counts);
  const experience = new Experience();
  while (counts.sent < requests) {
    const scenario = new Scenario(chance, kind, experience).requests();
    const history: Request[] = [];
    for (let step = scenario.next(); !step.done && counts.sent < requests; ) {
      const request = step.value;
      const { peer, skiff, difference, reasons } = await pair.send(request);
      counts.sent++;
      if (peer.code < 300) counts.accepted++;
      for (const reason of reasons) results.known.set(reason, (results.known.get(reason) ?? 0) + 1);
      if (difference) results.add({ kind: kind.id, requests: [...history, request], code: peer.code, difference });
      const isStored = isStoredWrite(request) && Math.min(peer.code, skiff.code) < 300;
      const isRead = request.method === 'GET' && request.path === kind.path;
      // The servers now hold different objects, so later differences would be echoes.
      if ((isStored || isRead) && (reasons.length > 0 || difference?.isWording === false)) break;
      if (isStored || isRead) history.push(request);
      step = scenario.next(peer);
    }
    await pair.reset();
  }
}
