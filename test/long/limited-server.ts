import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { serviceaccounts } from '../../src/kube/api/core/v1.gen.ts';
import { createHttpClient } from '../../src/kube/client/http/http-client.ts';
import { loadKubeconfig } from '../../src/kube/client/http/kubeconfig.ts';
import { realClock } from '../../src/lib/async/clock.ts';
import { eventually } from '../support/eventually.ts';
import { freePort } from '../support/free-port.ts';
import { checkoutCommand } from '../support/hosts/skiff-cluster.ts';

export const CGROUPS = '/sys/fs/cgroup/memory';

/** A server in a cgroup without swap, until the test ends. `tokens` are the lines of a token file. */
export async function startLimitedServer(limitBytes: number, tokens: readonly string[] = []) {
  const dir = mkdtempSync(join(tmpdir(), 'skiff-memory-'));
  const dataDir = join(dir, 'data');
  const cgroup = join(CGROUPS, `skiff-memory-${process.pid}`);
  mkdirSync(cgroup);
  writeFileSync(join(cgroup, 'memory.limit_in_bytes'), String(limitBytes));
  writeFileSync(join(cgroup, 'memory.swappiness'), '0');
  const skiff = (command: string) =>
    new Promise<string>((resolve) =>
      execFile(checkoutCommand, [command, '--data-dir', dataDir], (_, stdout) => resolve(stdout)),
    );
  // Builds the checkout outside the cgroup.
  await skiff('--version');
  const port = await freePort();
  const flags = ['--data-dir', dataDir, '--bind-address', '127.0.0.1', '--secure-port', String(port)];
  if (tokens.length > 0) {
    writeFileSync(join(dir, 'tokens'), tokens.join('\n'));
    flags.push('--token-auth-file', join(dir, 'tokens'));
  }
  const script = 'echo $$ > "$0/cgroup.procs" && exec "$@"';
  let log = '';
  function start() {
    const child = spawn('sh', ['-c', script, cgroup, checkoutCommand, 'server', ...flags]);
    child.stderr.on('data', (text) => {
      log = (log + text).slice(-(1 << 20));
    });
    return { child, exited: once(child, 'exit') };
  }
  let server = start();
  onTestFinished(async () => {
    server.child.kill('SIGKILL');
    await server.exited;
    await eventually(async () => rmdirSync(cgroup));
    rmSync(dir, { recursive: true });
  });
  const kubeconfig = join(dataDir, 'admin.kubeconfig');
  const config = await eventually(async () => loadKubeconfig(kubeconfig));
  const client = createHttpClient({ config, clock: realClock, userAgent: 'test' });
  await eventually(() => client.resource(serviceaccounts).get('default', 'default'));
  return {
    client,
    port,
    dir,
    kubeconfig,
    isAlive: () => server.child.exitCode === null && server.child.signalCode === null,
    /** Without the store's mapped pages, which the kernel can reclaim. */
    anonymousBytes: () =>
      Number(/RssAnon:\s+(\d+)/.exec(readFileSync(`/proc/${server.child.pid}/status`, 'utf8'))?.[1] ?? 0) * 1024,
    status: () => skiff('status'),
    log: () => log,
    /** Fails, without waiting, if the server has died. */
    until: (attempt: () => Promise<unknown>) =>
      Promise.race([
        eventually(attempt, { withinMs: 300_000 }),
        server.exited.then((how) => Promise.reject(new Error(`the server ended with ${how}: ${log.slice(-2000)}`))),
      ]),
    async restart() {
      server.child.kill('SIGTERM');
      expect(await server.exited).toEqual([0, null]);
      server = start();
    },
  };
}
