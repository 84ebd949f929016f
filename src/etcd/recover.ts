import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { etcdOptions } from '../cluster-state/open-etcd.ts';
import { commandFor } from '../data-dir/invocation.ts';
import { RESTORE_MARGIN, raiseEtcdRevision } from '../store/etcd/etcd-store.ts';
import { realClock } from '../utils/async/clock.ts';
import { ConfigurationError } from '../utils/errors/configuration-error.ts';
import { silent } from '../utils/log.ts';
import { runProgram } from '../utils/process/run.ts';
import { keptDirectory } from './create.ts';
import { etcdCommand, startEtcd, stopEtcd } from './process.ts';
import { isHealthy, namesOf, spareVoters } from './quorum.ts';
import { clientUrl, hasMemberData, memberFiles, storeFlags, updateMember } from './record.ts';
import { awaitQuorum, isSuperseded, REJOIN_HINT, repeatFor, requireQuorum, type Session, survey } from './survey.ts';

const REWRITE_TIMEOUT_MS = 120_000;

/** Throws unless the quorum is lost, and this member is the best one to continue from. */
export async function requireRecoverable(session: Session): Promise<void> {
  const { paths, member } = session;
  if (member.state === 'removed' || (await isSuperseded(session)))
    throw new ConfigurationError(`The cluster has gone on without this server. ${REJOIN_HINT}`);
  if (member.state === 'joining' || !hasMemberData(paths))
    throw new ConfigurationError('This server has no complete copy of the cluster: use another, or restore a backup.');
  await startEtcd(paths, member, { kind: 'restart' });
  const quorum = await awaitQuorum(session);
  if (quorum && spareVoters(quorum.members) >= 0) {
    const down = quorum.members.filter((one) => !isHealthy(one));
    const hint = down.length > 0 ? ` To remove ${namesOf(down)}: ${commandFor(paths, 'etcd remove NAME')}` : '';
    throw new ConfigurationError(`etcd has a quorum, so there is nothing to recover.${hint}`);
  }
  const { members } = await survey(session);
  const running = members.filter(({ id, status }) => id !== member.id && status);
  const progress = Number(members.find(({ id }) => id === member.id)?.status?.raftIndex ?? 0);
  const ahead = running.filter(({ status, isLearner }) => !isLearner && Number(status?.raftIndex) > progress);
  if (ahead.length > 0) throw new ConfigurationError(`${namesOf(ahead)} may have newer data: recover there.`);
  if (running.length > 0) {
    throw new ConfigurationError(
      `${namesOf(running)} still runs, and must not be recovered too. Run "skiff down" there first.`,
    );
  }
}

/** Makes this member the only one. The server must be stopped. Returns the directory with a copy of the old data. */
export async function forceNewCluster(session: Session): Promise<string> {
  const { paths, admin, member } = session;
  await stopEtcd(paths);
  const kept = keptDirectory(paths);
  cpSync(memberFiles(paths).data, join(kept, 'data'), { recursive: true });
  // Not under the restart loop, where the flag would later drop the members that have joined since.
  const [program, ...args] = await etcdCommand(paths, member, { kind: 'recover' });
  const done = new AbortController();
  const options = {
    signal: done.signal,
    timeoutMs: REWRITE_TIMEOUT_MS,
    gracePeriodMs: 10_000,
    maxStderrBytes: 1 << 20,
  };
  const exited = runProgram(program, args, options).finally(() => done.abort());
  try {
    const serves = await repeatFor(REWRITE_TIMEOUT_MS, async () =>
      done.signal.aborted ? 0 : admin.revision(clientUrl(member)).catch(() => undefined),
    );
    if (!serves) {
      done.abort();
      const cause = (await exited).stderr.split('\n').findLast((line) => /fatal|panic|error/.test(line));
      throw new Error(
        `etcd cannot continue from this member's data (${cause}): use another server, or restore a backup.`,
      );
    }
    // Clients may have seen revisions that this member never received. They now relist.
    const flags = storeFlags(paths, member);
    await raiseEtcdRevision(etcdOptions(flags, { clock: realClock, log: silent }), 0, { by: RESTORE_MARGIN });
  } finally {
    done.abort();
    await exited;
  }
  session.member = updateMember(paths, { peers: [] });
  await startEtcd(paths, member, { kind: 'restart' });
  await requireQuorum(session);
  return kept;
}
