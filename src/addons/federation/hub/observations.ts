import { kindKey, parseTemplateKey } from '../api/names.ts';
import type { Member } from '../members/member.ts';
import { numberAt } from '../templates/json-path.ts';
import { readyReplicas } from '../templates/status.ts';

/**
 * Members that might have a copy which the hub has not seen. The hub waits for one that it cannot list only if it
 * `mayHaveForgotten` the copy, as after a restore.
 */
export const unlistedMembers = (
  members: Iterable<Member>,
  kind: string,
  mayHaveForgotten: boolean,
): readonly Member[] =>
  [...members].filter(({ copies, reachable }) => {
    const { type, problem, absent } = copies.state(kind);
    return !type && !absent && (mayHaveForgotten || (reachable && !problem));
  });

/** The Ready replicas of a copy as far as its status can be trusted, and when that changes without an event. */
export function trustedReadiness(
  member: Member | undefined,
  key: string,
  now: number,
): { readonly ready: number; readonly recheckAt?: number } {
  const copy = member?.copies.get(key);
  if (!member || !copy || copy.deleting) return { ready: 0 };
  const trustedFrom = member.copies.trustedFrom(copy);
  if (trustedFrom > now) return { ready: 0, recheckAt: trustedFrom };
  const { generation = 0, status } = copy;
  const isCurrent = (numberAt(status, 'observedGeneration') ?? generation) >= generation;
  return { ready: isCurrent ? readyReplicas(kindKey(parseTemplateKey(key)), status) : 0 };
}
