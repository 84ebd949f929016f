import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFailed, onTestFinished } from 'vitest';
import type { BatchStatus } from '../../src/addons/grid/api/batch.ts';
import type { Invitation } from '../../src/addons/grid/api/endpoints.ts';
import { eventually } from '../support/eventually.ts';
import { stdoutOf } from '../support/hosts/host.ts';
import { NetworkNamespace } from '../support/hosts/network-namespace.ts';
import { BoincClient, unpackBoinc } from './boinc-client.ts';

export const SKIFF = join(import.meta.dirname, '../../skiff');

/** A server with the grid add-on and its stock clients, for one test, in a network namespace with no way out. */
export async function gridServer(label: string, firstBuild = SKIFF) {
  let build = firstBuild;
  const dir = mkdtempSync(join(tmpdir(), `skiff-${label}-`));
  const at = (name: string) => join(dir, name);
  const namespace = await NetworkNamespace.create(`skiff-${label}`);
  const clients: BoincClient[] = [];
  const run = async (command: string, ...args: string[]) =>
    stdoutOf(args.join(' '), await namespace.run(command, args));
  const skiff = (...args: string[]) => run(build, ...args, '--data-dir', at('data'));
  const spawnServer = () => {
    const child = namespace.spawn(build, ['server', '--data-dir', at('data')]);
    for (const stream of [child.stdout, child.stderr]) stream?.resume();
    return child;
  };
  // A checkout builds on first use, and two commands must not do that at once.
  await run(build, 'version');
  mkdirSync(at('data'));
  await run('mount', '-t', 'tmpfs', '-o', 'size=2g,mode=700', 'none', at('data'));
  let server = spawnServer();
  const stopServer = async () => void (server.kill() && (await once(server, 'exit')));
  onTestFailed(() => console.log(clients.map(({ log }) => log.slice(-3000)).join('\n---\n')));
  onTestFinished(async () => {
    await Promise.all(clients.map((client) => client.stop()));
    await stopServer();
    await run('umount', at('data'));
    await namespace.remove();
    rmSync(dir, { recursive: true });
  }, 60_000);
  await eventually(() => skiff('addon', 'enable', 'grid'));
  const startClient = (name: string, settings: ConstructorParameters<typeof BoincClient>[3] = {}) => {
    const client = new BoincClient(namespace, unpackBoinc(), at(name), settings);
    clients.push(client);
    return client;
  };
  const kubectl = (...args: string[]) => run('kubectl', '--kubeconfig', at('data/admin.kubeconfig'), ...args);
  return {
    at,
    skiff,
    kubectl,
    startClient,
    async attach(name: string, settings: Parameters<typeof startClient>[1] = {}) {
      const { loopbackUrl, accountKey }: Invitation = JSON.parse(await skiff('grid', 'invite', name, '-o', 'json'));
      const client = startClient(name, settings);
      await client.command('--project_attach', loopbackUrl, accountKey);
      return client;
    },
    status: async (name: string): Promise<BatchStatus | undefined> =>
      JSON.parse(await eventually(() => kubectl('get', 'batch', name, '-o', 'json'))).status,
    async whileDiskIsFull(work: () => Promise<unknown>) {
      await run('mount', '-o', 'remount,size=400m', at('data'));
      await work();
      await run('mount', '-o', 'remount,size=2g', at('data'));
    },
    /** `nextBuild` is the command of a release that takes over. */
    async whileStopped(work?: () => Promise<unknown>, nextBuild = build) {
      await stopServer();
      build = nextBuild;
      await work?.();
      server = spawnServer();
    },
  };
}
