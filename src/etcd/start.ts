import { existsSync } from 'node:fs';
import { commandFor } from '../data-dir/invocation.ts';
import { ConfigurationError } from '../utils/errors/configuration-error.ts';
import { type AddressFlags, memberAddress } from './address.ts';
import { joinAsLearner } from './join.ts';
import { startEtcd, stopEtcd } from './process.ts';
import { hasMemberData, memberFiles, updateMember } from './record.ts';
import { isSuperseded, REJOIN_HINT, type Session } from './survey.ts';

/** The member is out of its cluster for good. */
export class RemovedError extends ConfigurationError {}

/** Brings the local member up, unless the cluster has gone on without it. Cheap while it runs. */
export async function startMember(
  session: Session,
  flags: AddressFlags,
  detail: (text: string) => void = () => {},
): Promise<void> {
  const { paths } = session;
  if (session.member.state === 'member' && (await isSuperseded(session)))
    session.member = updateMember(paths, { state: 'removed' });
  if (session.member.state === 'removed') {
    await stopEtcd(paths);
    throw new RemovedError(
      `This server is no longer a member of its cluster. ${REJOIN_HINT} To retire it: ${commandFor(paths, 'reset')}`,
    );
  }
  const address = memberAddress(flags, session.member.address);
  if (address !== session.member.address) {
    await stopEtcd(paths);
    session.member = updateMember(paths, { address });
  }
  if (session.member.state === 'joining') return joinAsLearner(session, detail);
  if (hasMemberData(paths)) return startEtcd(paths, session.member, { kind: 'restart' });
  const { data, dir } = memberFiles(paths);
  const remedy =
    session.member.peers.length > 0 ? REJOIN_HINT : `Restore a backup: ${commandFor(paths, 'restore FILE')}`;
  throw new ConfigurationError(`etcd's data in ${existsSync(dir) ? data : dir} is missing. ${remedy}`);
}
