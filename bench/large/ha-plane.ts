/** Three etcd members and three servers on loopback. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { freePort } from '../../test/support/free-port.ts';
import { type ControlPlane, PROGRAM, Server, stopProcess, temporaryDirectory } from '../server.ts';

const INDEXES = [0, 1, 2];

export class HaPlane implements ControlPlane {
  readonly servers: Server[] = [];
  readonly members: ChildProcess[] = [];
  readonly #directory = temporaryDirectory();

  /** `etcd` is the program. The first server leads the controllers and the scheduler. */
  static async start(etcd: string, users: string): Promise<HaPlane> {
    const plane = new HaPlane();
    const urls = () => Promise.all(INDEXES.map(async () => `http://127.0.0.1:${await freePort()}`));
    const [clients, peers] = [await urls(), await urls()];
    for (const i of INDEXES) {
      const flags = [
        `--name=m${i}`,
        `--data-dir=${join(plane.#directory, `m${i}`)}`,
        `--listen-client-urls=${clients[i]}`,
        `--advertise-client-urls=${clients[i]}`,
        `--listen-peer-urls=${peers[i]}`,
        `--initial-advertise-peer-urls=${peers[i]}`,
        `--initial-cluster=${peers.map((url, j) => `m${j}=${url}`).join()}`,
        `--quota-backend-bytes=${8 * 2 ** 30}`,
      ];
      const member = spawn(etcd, flags, { stdio: 'ignore' });
      process.once('exit', () => member.kill('SIGKILL'));
      plane.members.push(member);
    }
    let joining: readonly string[] = [];
    for (const i of INDEXES) {
      const endpoints = [...clients.slice(i), ...clients.slice(0, i)].join();
      const server = await Server.start(users, [
        ...joining,
        '--advertise-address=127.0.0.1',
        `--etcd-servers=${endpoints}`,
      ]);
      plane.servers.push(server);
      if (i > 0) continue;
      const args = [PROGRAM, 'token', 'create', '--role=server', `--data-dir=${server.dataDir}`];
      // It prints "skiff server FLAG...".
      joining = execFileSync(process.execPath, args, { encoding: 'utf8' }).trim().split(' ').slice(2);
    }
    return plane;
  }

  /** The second server, so that clients load one that does not also run the controllers. */
  get url(): string {
    return this.servers[1]?.url ?? '';
  }

  get readyAfterMs(): number {
    return this.servers[0]?.readyAfterMs ?? 0;
  }

  get pids(): readonly number[] {
    return [...this.servers, ...this.members].map(({ pid = 0 }) => pid);
  }

  get storeBytes(): number {
    return statSync(join(this.#directory, 'm0/member/snap/db')).size;
  }

  async stop(): Promise<void> {
    await Promise.all(this.servers.map((server) => server.stop()));
    await Promise.all(this.members.map((member) => stopProcess(member, 'SIGKILL')));
    rmSync(this.#directory, { recursive: true });
  }
}
