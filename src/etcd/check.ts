import { commandFor } from '../data-dir/invocation.ts';
import type { ClusterPaths } from '../data-dir/paths.ts';
import type { CheckResult } from '../utils/check-result.ts';
import { messageOf } from '../utils/errors/message-of.ts';
import { alarmsOf, describeTolerance, isHealthy, nameOf, spareVoters, votersOf } from './quorum.ts';
import type { MemberRecord } from './record.ts';
import { noQuorumRemedy, openSession, REJOIN_HINT, type Survey, survey } from './survey.ts';

const name = 'etcd';
const failed = (message: string, remedy: string): CheckResult => ({ name, healthy: false, message, remedy });

/** The verdicts of `skiff status`. */
export function judge(paths: ClusterPaths, state: MemberRecord['state'], { members, via }: Survey): CheckResult[] {
  const command = (text: string) => commandFor(paths, text);
  if (state === 'removed') return [failed('this server is no longer a member', REJOIN_HINT)];
  if (state === 'joining') return [failed('this server has not finished joining', `Finish: ${command('up')}`)];
  const down = votersOf(members).filter((one) => !isHealthy(one));
  // A member goes on naming its leader until an election times out.
  if (via === undefined || spareVoters(members) < 0) return [failed('no quorum', noQuorumRemedy(paths))];
  const alarms = alarmsOf(members).map(({ memberId, alarm }) => {
    const owner = nameOf(members.find(({ id }) => id === memberId) ?? { id: memberId, name: '' });
    return alarm === 'NOSPACE'
      ? failed(
          `alarm NOSPACE: the database of ${owner} is full, and writes are refused`,
          `Run "${command('etcd defragment')}". If it returns, delete objects or raise --etcd-flag quota-backend-bytes.`,
        )
      : failed(
          `alarm CORRUPT: the data of ${owner} differs from the leader's, and requests are refused`,
          `Run "${command(`etcd remove ${owner}`)}", and join that server again.`,
        );
  });
  const failures = down.map((one) =>
    failed(
      `member ${nameOf(one)} at ${one.url} ${one.status ? 'has no leader' : 'does not answer'}`,
      `Run "skiff up" there, or see "skiff logs etcd". If it is gone for good: ${command(`etcd remove ${nameOf(one)}`)}`,
    ),
  );
  const isTooSmall = down.length === 0 && spareVoters(members) === 0;
  const warning = isTooSmall
    ? `Three servers survive a failure. Add one: ${command('token create --role server')}`
    : undefined;
  return [{ name, healthy: true, message: describeTolerance(members), warning }, ...failures, ...alarms];
}

export async function checkEtcd(paths: ClusterPaths): Promise<CheckResult[]> {
  try {
    using session = openSession(paths);
    return judge(paths, session.member.state, await survey(session));
  } catch (error) {
    return [failed('cannot be checked', messageOf(error))];
  }
}
