import { spawn } from 'node:child_process';
import {
  chmodSync,
  closeSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { ignoreErrno, unlessErrno } from '../../../lib/errors/errno.ts';
import { findProgram } from '../../../lib/process/find-program.ts';
import { statusOf } from '../../../lib/process/process-view.ts';
import { runProgram, systemEnv } from '../../../lib/process/run.ts';
import { describeExit, type Program, Supervisor, type SupervisorOptions } from '../../../lib/process/supervisor.ts';
import { ingressUser } from '../../../node/dataplane/ingress-user.ts';
import { LOG_FLAGS, LOG_TRIGGER, openAccessLog, restoreAppend } from './access-log.ts';
import { CONFIG_FILE, type ProcessSettings } from './config.ts';
import { type Dialect, inDialect, readDialect } from './old-versions.ts';
import { configDirOf, proxyProcesses, runsFrom, signalProxy } from './processes.ts';
import { ask } from './runtime-api.ts';

const START_TIMEOUT_MS = 60_000;
const SERVING = 'Stopping: 0';
const MAX_THREADS = 8;
/** Old processes stay until their connections end. Beyond this many, the oldest is stopped. */
const MAX_OLD_PROCESSES = 64;
/**
 * Minimum reload interval per old process, so that idle connections time out long before MAX_OLD_PROCESSES is reached.
 */
const RELOAD_INTERVAL_MS = 50;
/** In blocks of 512 bytes. Bounds the access log while no agent rotates it. */
const MAX_FILE_BLOCKS = 128 << 11;
/** HAProxy sizes its tables by the hard limit, which can be a billion. */
const MAX_OPEN_FILES = 65_536;
const LAUNCHER = `trap '' XFSZ; ulimit -f ${MAX_FILE_BLOCKS}; [ "$(ulimit -Hn)" -le ${MAX_OPEN_FILES} ] || ulimit -n ${MAX_OPEN_FILES}; exec "$@"`;

export interface ProcessOptions extends SupervisorOptions {
  /** Holds sockets and the configuration; only its owner may enter it. Its path must be short. */
  readonly dir: string;
  readonly accessLogFile: string;
  /** Asks for the configuration to be applied again, because the process that served it has ended. */
  restart(): void;
}

const startOf = (pid: number) => statusOf(pid)?.startedAt ?? 0;

function program(): string {
  const path = findProgram('haproxy');
  if (!path) throw new Error('HAProxy is not installed on the node; install the package "haproxy"');
  return path;
}

/**
 * Starts and replaces HAProxy. There is no master process, which would stay root: each process takes the listening sockets
 * from the previous one, drops its privileges, and outlives the agent.
 */
export class HaproxyProcess {
  readonly settings: ProcessSettings;
  readonly #options: ProcessOptions;
  /** Oldest first; the last is the current one if `#current` is set. */
  #pids: number[];
  /** The one that should serve, which an earlier agent may have started. */
  #supervised: number | undefined;
  readonly #supervisor: Supervisor;
  #replacedAt = 0;
  #program: { readonly changed: number; readonly dialect: Dialect } | undefined;
  #current: { readonly pid: number | undefined; readonly socket: string } | undefined;

  constructor(options: ProcessOptions) {
    this.#options = options;
    mkdirSync(options.dir, { recursive: true, mode: 0o700 });
    const user = ingressUser();
    this.settings = { user, threads: Math.min(availableParallelism(), MAX_THREADS), jail: user ? '' : '../jail' };
    this.#pids = proxyProcesses(options.dir).sort((a, b) => startOf(a) - startOf(b));
    this.#supervised = this.#pids.at(-1);
    const program: Program = {
      name: 'HAProxy',
      isWanted: () => this.#supervised !== undefined,
      find: () => this.#pids.find((pid) => pid === this.#supervised && runsFrom(options.dir, pid)),
      probe: async () => ask(this.socket ?? this.#socketOf(this.#generations()[0] ?? 0), 'show info'),
      start: () => {
        this.#supervised = undefined;
        options.restart();
      },
    };
    this.#supervisor = new Supervisor(program, options);
  }

  /** Ends the supervision. The processes keep serving. */
  detach(): void {
    this.#supervisor.stop();
  }

  /** The admin socket of the process that this object started, while it runs. */
  get socket(): string | undefined {
    return this.#current?.socket;
  }

  /** Whether HAProxy accepts the files. */
  async check(files: ReadonlyMap<string, string>): Promise<boolean> {
    const cwd = join(this.#options.dir, 'check');
    await this.#writeFiles(cwd, files);
    const env = { ...systemEnv(), ADMIN_SOCKET: 'unused.sock' };
    return runProgram(program(), ['-c', '-f', CONFIG_FILE], { cwd, env, timeoutMs: START_TIMEOUT_MS })
      .then(({ code }) => code === 0)
      .finally(() => rmSync(cwd, { recursive: true, force: true }));
  }

  /**
   * The newest admin socket that answers. After a restart of the agent it belongs to a process of the previous one.
   * Rejects while a process is silent: it holds the ports until it answers or the supervisor kills it.
   */
  async findRunning(): Promise<string | undefined> {
    for (const generation of this.#generations()) {
      const socket = this.#socketOf(generation);
      const info = await ask(socket, 'show info').catch(ignoreErrno('ECONNREFUSED', 'ECONNRESET', 'ENOENT', 'EPIPE'));
      if (info?.includes(SERVING)) return socket;
    }
    return undefined;
  }

  /** Starts a process, and lets the others finish their connections once it serves. If it fails, they are not touched. */
  async replace(files: ReadonlyMap<string, string>): Promise<void> {
    const { dir, accessLogFile, clock } = this.#options;
    const interval = this.#pids.length * RELOAD_INTERVAL_MS;
    await clock.sleep(Math.min(interval, Math.max(0, this.#replacedAt + interval - clock.now())));
    const [path, cwd, previous, older] = [program(), configDirOf(dir), await this.findRunning(), this.#generations()];
    const generation = (older[0] ?? 0) + 1;
    const socket = this.#socketOf(generation);
    await this.#writeFiles(cwd, files);
    const errorLog = join(cwd, 'haproxy.log');
    const hasLog = files.get(CONFIG_FILE)?.includes(LOG_TRIGGER) ?? false;
    const [accessFd, errorFd] = [openAccessLog(accessLogFile, hasLog), openSync(errorLog, LOG_FLAGS, 0o600)];
    // Not -sf: with it, a process that cannot bind one port pauses all listeners of the old one.
    const args = [path, '-db', '-f', join(cwd, CONFIG_FILE), ...(previous ? ['-x', previous] : [])];
    const env = { ...systemEnv(), ADMIN_SOCKET: `../admin-${generation}.sock` };
    const child = spawn('sh', ['-c', LAUNCHER, 'sh', ...args], {
      cwd,
      env,
      detached: true,
      stdio: ['ignore', accessFd, errorFd],
    });
    closeSync(errorFd);
    child.unref();
    let ended = false;
    const onEnd = (cause: string) => {
      ended = true;
      if (this.#current?.pid !== child.pid) return;
      this.#current = undefined;
      this.#supervisor.exited(cause);
    };
    child.on('error', ({ message }) => onEnd(message)).on('exit', (code, signal) => onEnd(describeExit(code, signal)));
    const deadline = clock.now() + START_TIMEOUT_MS;
    while (!(await this.#answers(socket)) || ended) {
      if (ended || clock.now() > deadline) {
        child.kill('SIGKILL');
        closeSync(accessFd);
        throw new Error(`HAProxy did not start: ${startFailure(errorLog)}`);
      }
      await clock.sleep(5);
    }
    this.#drain();
    this.#replacedAt = clock.now();
    this.#current = { pid: child.pid, socket };
    this.#supervised = child.pid;
    if (child.pid !== undefined) this.#pids.push(child.pid);
    // The process serves by now, so a failure must not fail the reload.
    if (hasLog) await restoreAppend(accessFd, socket).catch(() => {});
    closeSync(accessFd);
    while (previous && clock.now() < deadline && (await this.#answers(previous))) await clock.sleep(5);
    for (const old of older) rmSync(this.#socketOf(old), { force: true });
  }

  /** Closes the ports. Connections in progress continue. */
  retire(): void {
    this.#drain();
    this.#current = undefined;
    this.#supervised = undefined;
    for (const old of this.#generations()) rmSync(this.#socketOf(old), { force: true });
    rmSync(configDirOf(this.#options.dir), { recursive: true, force: true });
  }

  async #writeFiles(dir: string, files: ReadonlyMap<string, string>): Promise<void> {
    const jail = join(this.#options.dir, 'jail');
    mkdirSync(jail, { recursive: true, mode: 0o700 });
    chmodSync(jail, 0o711);
    const path = program();
    // The package may be upgraded while the agent runs.
    const changed = statSync(path).ctimeMs;
    if (this.#program?.changed !== changed)
      this.#program = { changed, dialect: await readDialect(path, this.#options.dir) };
    const { dialect } = this.#program;
    rmSync(dir, { recursive: true, force: true });
    mkdirSync(dir, { mode: 0o700 });
    for (const [name, text] of files)
      writeFileSync(join(dir, name), name === CONFIG_FILE ? inDialect(text, dialect) : text, { mode: 0o600 });
  }

  #drain(): void {
    const { dir } = this.#options;
    this.#pids = this.#pids.filter((pid) => signalProxy(dir, pid, 'SIGUSR1'));
    for (const pid of this.#pids.splice(0, this.#pids.length - MAX_OLD_PROCESSES)) signalProxy(dir, pid, 'SIGTERM');
  }

  #answers(socket: string): Promise<boolean> {
    return ask(socket, 'show info').then(
      (info) => info.includes(SERVING),
      () => false,
    );
  }

  #socketOf(generation: number): string {
    return join(this.#options.dir, `admin-${generation}.sock`);
  }

  /** Newest first. */
  #generations(): number[] {
    const names = unlessErrno(['ENOENT'], () => readdirSync(this.#options.dir)) ?? [];
    const numbers = names.flatMap((name) => /^admin-(\d+)\.sock$/.exec(name)?.[1] ?? []);
    return numbers.map(Number).sort((a, b) => b - a);
  }
}

/** Alerts about a line of the configuration are left out, because they may quote a password hash. */
function startFailure(errorLog: string): string {
  const alerts = readFileSync(errorLog, 'utf8').match(/(?<=^\[ALERT\][^:]*: ).*/gm) ?? [];
  const general = alerts.find((alert) => !/^(config|parsing)/.test(alert));
  return general?.slice(0, 300) ?? `see ${errorLog}`;
}
