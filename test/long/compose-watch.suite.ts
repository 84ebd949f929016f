import { once } from 'node:events';
import { chmodSync, mkdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import type { BorrowCluster } from '../support/hosts/shared-cluster.ts';
import type { SkiffCluster } from '../support/hosts/skiff-cluster.ts';
import { busybox, composeHelpers } from '../support/hosts/workloads/compose-projects.ts';

let cluster: SkiffCluster;
const { skiff, project, exec, podNames } = composeHelpers(() => cluster);

async function start(name: string, command: readonly string[]) {
  const child = cluster.namespace.spawn(cluster.command, [...command, '--data-dir', cluster.dataDir], cluster.env);
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream?.on('data', (chunk) => {
      output += chunk;
    });
  const closed = once(child, 'close');
  onTestFinished(({ task }) => {
    child.kill('SIGKILL');
    if (task.result?.state === 'fail') console.log(output);
  });
  const prints = (text: string) => expect.poll(() => output, { timeout: 120_000 }).toContain(text);
  await prints('Watch enabled');
  return {
    prints,
    at: (path: string) => join(cluster.home, name, path),
    shows: (script: string, text: string) =>
      expect.poll(() => exec(name, 'web', script), { timeout: 60_000 }).toBe(text),
    interrupt: async () => child.kill('SIGINT') && (await closed)[0],
  };
}

export function composeWatchSuite(borrow: BorrowCluster): void {
  beforeAll(async () => {
    cluster = await borrow();
  });

  test('syncs, restarts, runs a command and rebuilds', async () => {
    const watch = [
      { action: 'sync', path: 'src', target: '/link/src', ignore: ['ignored'], initial_sync: true },
      { action: 'sync+restart', path: 'conf', target: '/etc/conf' },
      {
        action: 'sync+exec',
        path: 'job',
        target: '/tmp/job',
        exec: {
          command: ['sh', '-c', 'echo $$A $$(id -u) $$PWD >/ran'],
          user: 'root',
          working_dir: '/etc',
          environment: { A: 'a' },
        },
      },
      { action: 'rebuild', path: 'version' },
    ];
    const dockerfile = `FROM ${busybox}\nRUN mkdir /real && ln -s real /link\nCOPY version /\nUSER nobody\n`;
    const web = {
      build: '.',
      command: ['sh', '-c', 'cat /etc/conf >/tmp/read; exec sleep 9999'],
      stop_grace_period: '0s',
      volumes: ['data:/real/src/dir/volume'],
      develop: { watch },
    };
    const files = {
      Dockerfile: dockerfile,
      '.dockerignore': '**/*.log',
      version: '1\n',
      'src/a': 'a\n',
      'src/dir/b': 'b\n',
      'src/ignored/c': '',
      'src/d.log': '',
    };
    const compose = project('dev', { services: { web }, volumes: { data: null } }, files);
    const { at, shows, prints, interrupt } = await start('dev', [...compose, 'watch']);
    const pod = await podNames('dev');
    await shows('cd /real/src; ls; stat -c %U a', 'a\ndir\nnobody\n');

    writeFileSync(at('src/new'), 'x'.repeat(3_000_000));
    chmodSync(at('src/new'), 0o755);
    renameSync(at('src/new'), at('src/a'));
    symlinkSync('a', at('src/l'));
    await shows('cd /real/src; stat -c "%a %s" a; readlink l; ls', '755 3000000\na\na\ndir\nl\n');
    rmSync(at('src/dir'), { recursive: true });
    rmSync(at('src/a'));
    mkdirSync(at('src/a'));
    writeFileSync(at('src/a/e'), '');
    await shows('cd /real/src; ls a dir', 'a:\ne\n\ndir:\nvolume\n');

    writeFileSync(at('conf'), 'new\n');
    await shows('cat /tmp/read; ls /real/src/a', 'new\ne\n');
    writeFileSync(at('job'), '');
    await shows('cat /ran', 'a 0 /etc\n');
    expect(await podNames('dev')).toBe(pod);

    writeFileSync(at('Dockerfile'), `${dockerfile}RUN false\n`);
    writeFileSync(at('version'), '2\n');
    await prints('cannot build');
    writeFileSync(at('Dockerfile'), dockerfile);
    writeFileSync(at('version'), '3\n');
    await shows('cat /version; ls /real/src/a', '3\ne\n');
    await prints('web: removed the old image');
    expect(await interrupt()).toBe(0);
    await shows('cat /version', '3\n');
    await skiff(...compose, 'down', '--volumes');
  });

  test('up --watch shows the logs, and stops the services when it is interrupted', async () => {
    const watch = [{ action: 'sync+restart', path: 'text', target: '/text' }];
    const web = {
      image: busybox,
      command: ['sh', '-c', 'cat /text; exec sleep 9999'],
      stop_grace_period: '0s',
      develop: { watch },
    };
    const compose = project('attached', { services: { web } }, { text: '' });
    const { at, prints, interrupt } = await start('attached', [...compose, 'up', '--watch']);
    writeFileSync(at('text'), 'edited\n');
    await prints('| edited');
    await interrupt();
    expect(await skiff(...compose, 'ps', '--all')).toMatch(/exited/i);
  });
}
