import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { freePort } from './free-port.ts';
import { needs } from './needs.ts';

type Flags = Readonly<Record<string, string>>;

/** A lone member elects itself after one election timeout. */
const quickElection = { 'heartbeat-interval': '20', 'election-timeout': '100' };

export async function killProcess(process: ChildProcess | undefined): Promise<void> {
  if (process?.kill('SIGKILL')) await once(process, 'exit');
}

/** One etcd member on loopback, which can be killed and started again with its data. */
export class Etcd {
  readonly port: number;
  readonly peerPort: number;
  readonly url: string;
  readonly #directory = mkdtempSync(join(tmpdir(), 'skiff-etcd-'));
  #process: ChildProcess | undefined;

  private constructor(port: number, peerPort: number) {
    this.port = port;
    this.peerPort = peerPort;
    this.url = `http://127.0.0.1:${port}`;
  }

  static async create(): Promise<Etcd> {
    return new Etcd(await freePort(), await freePort());
  }

  static async start(): Promise<Etcd> {
    const etcd = await Etcd.create();
    etcd.run();
    return etcd;
  }

  run(overrides: Flags = quickElection): void {
    const flags = {
      ...this.#identity(),
      'listen-client-urls': this.url,
      'advertise-client-urls': this.url,
      'listen-peer-urls': `http://127.0.0.1:${this.peerPort}`,
      ...overrides,
    };
    needs("whyNoProgram('etcd')");
    this.#process = spawn('etcd', argsOf(flags), { stdio: 'ignore' });
  }

  /** Runs etcdctl against this member and returns its output. */
  async ctl(...args: string[]): Promise<string> {
    return (await promisify(execFile)('etcdctl', ['--endpoints', this.url, ...args])).stdout;
  }

  /** Saves a snapshot. The result restores it and restarts the member, with the same cluster ID. */
  async snapshot(): Promise<() => Promise<void>> {
    const file = join(this.#directory, 'snapshot');
    await this.ctl('snapshot', 'save', file);
    return async () => {
      await this.kill();
      rmSync(join(this.#directory, 'data'), { recursive: true });
      await this.ctl('snapshot', 'restore', file, ...argsOf(this.#identity()));
      this.run();
    };
  }

  signal(signal: NodeJS.Signals): void {
    this.#process?.kill(signal);
  }

  kill(): Promise<void> {
    return killProcess(this.#process);
  }

  async stop(): Promise<void> {
    await this.kill();
    rmSync(this.#directory, { recursive: true, force: true });
  }

  #identity(): Flags {
    const peer = `http://127.0.0.1:${this.peerPort}`;
    return {
      'data-dir': join(this.#directory, 'data'),
      'initial-advertise-peer-urls': peer,
      'initial-cluster': `default=${peer}`,
    };
  }
}

const argsOf = (flags: Flags): string[] => Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
