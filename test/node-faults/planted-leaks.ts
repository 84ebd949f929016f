import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, rmdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { required } from './api.ts';
import type { FaultRun } from './fault-run.ts';

/** Leaks a mount, a cgroup, an address and a process, for a test of the checker. Returns the function that removes them. */
export async function plantLeaks({ node, baseline }: FaultRun): Promise<() => Promise<void>> {
  const sibling = (kind: RegExp, name: string) =>
    join(dirname(required([...baseline].find((line) => kind.test(line))).replace(/^\S+ /, '')), name);
  const mount = join(node.rootDir, 'planted');
  const cgroup = sibling(/^cgroup \/sys\/fs\/cgroup\/(pids\/|skiff)/, 'planted');
  const lease = join(node.paths.cniStateDir, sibling(/^address/, '10.244.0.250'));
  for (const dir of [mount, cgroup]) mkdirSync(dir);
  execFileSync('mount', ['-t', 'tmpfs', 'tmpfs', mount]);
  writeFileSync(lease, 'planted');
  const child = spawn('sleep', ['600']);
  await once(child, 'spawn');
  writeFileSync(join(cgroup, 'cgroup.procs'), String(child.pid));
  return async () => {
    child.kill('SIGKILL');
    await once(child, 'exit');
    execFileSync('umount', [mount]);
    for (const dir of [mount, cgroup]) rmdirSync(dir);
    rmSync(lease);
  };
}
