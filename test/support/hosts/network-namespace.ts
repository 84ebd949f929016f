import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { type Run, run } from '../../../src/lib/process/run.ts';
import { needs } from '../needs.ts';
import { type CommandResult, Host, resultOf } from './host.ts';

/** An isolated network namespace. Its commands share the host's mounts, so that mounts persist between them. */
export class NetworkNamespace extends Host {
  readonly name: string;
  /** That of the uplink. */
  readonly address = '192.168.77.2';

  private constructor(name: string) {
    super();
    this.name = name;
  }

  /** It has only loopback. */
  static async empty(name: string): Promise<NetworkNamespace> {
    needs('whyNoNamespaces()');
    const namespace = new NetworkNamespace(name);
    await namespace.remove().catch(() => {});
    await run('ip', ['netns', 'add', name]);
    await namespace.ip('link set lo up');
    return namespace;
  }

  /** It also has the bridge `uplink`, with an address and the default route, which counts packets that would have leaked. */
  static async create(name: string): Promise<NetworkNamespace> {
    const namespace = await NetworkNamespace.empty(name);
    await namespace.ip(
      'link add uplink type bridge',
      `address add ${namespace.address}/24 dev uplink`,
      'link set uplink up',
      'route add default via 192.168.77.1',
    );
    return namespace;
  }

  /** The namespace's file. */
  get path(): string {
    return `/run/netns/${this.name}`;
  }

  /** Runs `ip` with each line of arguments in turn. */
  async ip(...lines: string[]): Promise<void> {
    for (const line of lines) await run('ip', ['-n', this.name, ...line.split(' ')]);
  }

  /** To inject into code under test, which then runs the real `nft` and `ip` here. */
  readonly runner: Run = (command, args, input) => run('nsenter', this.#arguments(command, args), input);

  spawn(command: string, args: readonly string[], env = process.env): ChildProcessWithoutNullStreams {
    return spawn('nsenter', this.#arguments(command, args), { env });
  }

  /** Runs a program to its end, without a shell. A non-zero exit code does not reject. */
  run(
    command: string,
    args: readonly string[],
    options: { readonly env?: NodeJS.ProcessEnv; readonly input?: string | Buffer; readonly timeoutMs?: number } = {},
  ): Promise<CommandResult> {
    const child = this.spawn(command, args, options.env);
    const timer = setTimeout(() => child.kill('SIGKILL'), options.timeoutMs ?? 120_000);
    return resultOf(child, options.input).finally(() => clearTimeout(timer));
  }

  attempt(script: string, input?: string | Buffer): Promise<CommandResult> {
    return this.run('sh', ['-ec', script], { input });
  }

  async remove(): Promise<void> {
    await run('ip', ['netns', 'delete', this.name]);
  }

  #arguments(command: string, args: readonly string[]): string[] {
    return [`--net=${this.path}`, '--', command, ...args];
  }
}
