// etcd runs under a restart loop of its own, so that it outlives the server process, as containerd outlives the agent.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { readIfPresent } from '../data-dir/files.ts';
import { logFile } from '../data-dir/log-files.ts';
import type { ClusterPaths } from '../data-dir/paths.ts';
import { installHint } from '../supervisor/packages.ts';
import { readRecord, startSupervised, stopSupervised, supervisedCommand } from '../supervisor/process.ts';
import { leaveSession } from '../supervisor/supervision.ts';
import { ConfigurationError } from '../utils/errors/configuration-error.ts';
import { findProgram } from '../utils/process/find-program.ts';
import { isOlderThan, minimumVersions, versionIn } from '../utils/process/program-versions.ts';
import { outputOf } from '../utils/process/run.ts';
import { ensureMemberCertificate } from './certificates.ts';
import { type Bootstrap, etcdArgs } from './flags.ts';
import { type MemberSettings, memberFiles } from './record.ts';

/** A leader first hands over to another member. */
const GRACE_MS = 10_000;
/** etcd 3.4 starts on these only if this variable names them. */
const architecture = ['arm64', 'arm'].includes(process.arch) ? { ETCD_UNSUPPORTED_ARCH: process.arch } : {};

const pidFile = (paths: ClusterPaths) => join(paths.runDir, 'etcd.pid');
const versionOf = (program: string) => outputOf(program, ['--version'], { env: architecture });

/** The etcd on PATH, else the one that the member ran last. Throws a ConfigurationError if it is missing or too old. */
export async function findEtcd(last = ''): Promise<string> {
  const program = findProgram('etcd') ?? (existsSync(last) ? last : undefined);
  const hint = installHint(['etcd-server'], readIfPresent('/etc/os-release') ?? '');
  if (!program) throw new ConfigurationError(`High availability needs etcd, which is not installed. ${hint}`);
  const version = await versionOf(program);
  if (!isOlderThan(version, minimumVersions.etcd)) return program;
  throw new ConfigurationError(
    `${program} is too old (${versionIn(version)}): put etcd ${minimumVersions.etcd} or later first on PATH.`,
  );
}

/** The command line. etcd would also take flags from the ETCD_* variables of the caller's environment. */
export async function etcdCommand(
  paths: ClusterPaths,
  member: MemberSettings,
  bootstrap: Bootstrap,
): Promise<[string, ...string[]]> {
  const program = existsSync(member.program) ? member.program : await findEtcd();
  const args = etcdArgs(member, memberFiles(paths), bootstrap, await versionOf(program));
  return ['env', '-i', ...Object.entries(architecture).map((pair) => pair.join('=')), program, ...args];
}

/** `supervised`: the restart loop runs. `pid`: etcd's, unless it is stopped or waits to be restarted. */
export const etcdState = (paths: ClusterPaths): { readonly supervised: boolean; readonly pid: number | undefined } => ({
  supervised: readRecord(pidFile(paths)) !== undefined,
  pid: supervisedCommand(pidFile(paths))?.pid,
});

/** Does nothing while the restart loop runs. */
export async function startEtcd(paths: ClusterPaths, member: MemberSettings, bootstrap: Bootstrap): Promise<void> {
  ensureMemberCertificate(paths, member.address, Date.now());
  if (etcdState(paths).supervised) return;
  const command = await etcdCommand(paths, member, bootstrap);
  if (etcdState(paths).supervised) return;
  // An etcd whose restart loop was killed still holds the ports.
  await stopEtcd(paths);
  await startSupervised({
    command,
    cwd: '/',
    logFile: logFile(paths, 'etcd'),
    pidFile: pidFile(paths),
    prepare: (pid) => leaveSession(`${paths.instance}-etcd`, pid),
  });
}

export const stopEtcd = (paths: ClusterPaths): Promise<void> => stopSupervised(pidFile(paths), GRACE_MS);

/** Why etcd exited, from the end of its log. */
export function lastEtcdError(paths: ClusterPaths): string {
  const lines = (readIfPresent(logFile(paths, 'etcd')) ?? '').slice(-(64 << 10)).split('\n');
  const line = lines.findLast((text) => /^(\{"level":"(fatal|panic)"|panic: |flag provided|invalid |env: )/.test(text));
  const fields = [...(line ?? '').matchAll(/"(?:msg|error)":"((?:[^"\\]|\\.)*)"/g)].map(([, text]) => text);
  return fields.join(': ') || (line ?? 'it logged no error');
}
