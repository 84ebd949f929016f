// What a Compose container keeps when its cluster or machine restarts.
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { eventually } from '../support/eventually.ts';
import { composeHost } from '../support/hosts/compose-host.ts';
import type { PrivateHost } from '../support/hosts/private-host.ts';

const idle = {
  image: 'busybox:1.36',
  command: ['sh', '-c', 'trap "exit 0" TERM; sleep 3600 & wait'],
  volumes: ['/anonymous'],
};
const services = {
  always: { ...idle, restart: 'unless-stopped' },
  plain: idle,
  once: { ...idle, restart: 'no' },
  stopped: { ...idle, restart: 'always' },
};

describe.skipIf(process.getuid?.() !== 0)('skiff compose across restarts (needs root)', () => {
  let host: PrivateHost;
  const inEach = async (script: string) => {
    const outputs = [];
    for (const name of Object.keys(services)) outputs.push(await host.sh(`compose exec -T ${name} sh`, script));
    return outputs;
  };
  beforeAll(async () => {
    host = await composeHost('skiff');
    await host.sh('cat >compose.yaml; compose up -d', JSON.stringify({ name: 'app', services }));
    await inEach('rm /bin/yes');
  }, 600_000);
  afterAll(() => host?.remove(), 120_000);

  test.for<[string, () => Promise<unknown>]>([
    ['skiff down', () => host.sh('skiff down')],
    ['skiff down, twice', () => host.sh('skiff down; skiff up; skiff down --force')],
    ['a power cut', () => host.sh('sync').then(() => host.reboot())],
    ['a power cut and skiff down', () => host.reboot().then(() => host.sh('skiff down'))],
  ])('containers keep their files after %s', { timeout: 300_000 }, async ([name, restart]) => {
    await inEach(`echo '${name}' | tee /file >/anonymous/file`);
    await host.sh('compose stop stopped');
    await restart();
    await host.sh('skiff up');
    await eventually(
      async () => {
        await host.sh('compose exec -T always true; compose exec -T plain true');
        expect(await host.sh(`compose ps --all --format '{{.Service}} {{.State}}'`)).toBe(
          'always running\nonce exited\nplain running\nstopped exited',
        );
      },
      { withinMs: 90_000 },
    );
    await host.sh('compose up -d');
    expect(await inEach('cat /file /anonymous/file; test ! -e /bin/yes')).toEqual(Array(4).fill(`${name}\n${name}`));
  });

  test('down frees the files of a container that has not run since', { timeout: 300_000 }, async () => {
    const layers = () => host.sh('find /var/lib/skiff/agent -path "*/kept-layers/*/*/file"');
    await host.sh('compose stop stopped; skiff down; skiff up');
    expect(await layers()).toContain('/stopped/');
    await host.sh('compose down');
    await eventually(async () => expect(await layers()).toBe(''));
  });

  test('a project that is named after the target of a link keeps that name', { timeout: 300_000 }, async () => {
    const file = JSON.stringify({ services: { db: { ...idle, volumes: ['data:/data'] } }, volumes: { data: {} } });
    await host.sh('mkdir release1; ln -s release1 current; cd release1; cat >compose.yaml; compose up -d', file);
    const { stdout, stderr } = await host.attempt(`cd current; compose up -d >&2; compose ps --format '{{.Name}}'`);
    expect(stdout).toBe('release1-db-1\n');
    expect(stderr).toContain('add "name: release1"');
  });
});
