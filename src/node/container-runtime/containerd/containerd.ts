import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, existsSync, type FSWatcher, openSync, readlinkSync, watch, writeFileSync } from 'node:fs';
import { chmod, readFile, readlink, rm, writeFile } from 'node:fs/promises';
import { type ClientHttp2Session, connect as connectHttp2 } from 'node:http2';
import { connect } from 'node:net';
import { basename, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pauseImage } from '../../../kube/api/contracts/pause-image.ts';
import type { Clock, Timer } from '../../../lib/async/clock.ts';
import { poll } from '../../../lib/async/poll.ts';
import { ignoreErrno } from '../../../lib/errors/errno.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { turnOffCopyOnWrite } from '../../../lib/fs/copy-on-write.ts';
import { makeDirectory } from '../../../lib/fs/make-directory.ts';
import { replaceFileAsync } from '../../../lib/fs/replace-file.ts';
import type { Logger } from '../../../lib/log.ts';
import { hasCurrentProxy, proxyEnv } from '../../../lib/net/proxy/current.ts';
import { allowCoreDumps } from '../../../lib/process/core-dumps.ts';
import { searchPath } from '../../../lib/process/find-program.ts';
import { killAll } from '../../../lib/process/kill-all.ts';
import { variablesOf } from '../../../lib/process/process-view.ts';
import { hasSysResourceCapability } from '../util/sys-resource.ts';
import { containerdConfig } from './config.ts';
import { releaseReserve } from './disk-reserve.ts';
import { type DropIn, handlerNames, mergeDropIns, readDropIns, verifyDropIns } from './drop-ins.ts';
import { installedHandlers, type RuntimeHandler } from './handlers.ts';
import { leakedShims, recordedContainerd } from './processes.ts';
import { requireProgram, versionOf } from './programs.ts';
import { setUpRegistries } from './registries.ts';
import type { RegistryFlags } from './registry-flags.ts';
import { moveToScope } from './scope.ts';
import { chooseSnapshotter } from './snapshotter.ts';
import { isSameToml } from './toml-entries.ts';

export interface ContainerdOptions {
  /** For images, snapshots, configuration and log: DATA_DIR/containerd. */
  readonly dataDir: string;
  /** For the socket and what a reboot may lose; short, since a socket's path has 107 bytes at most. */
  readonly runDir: string;
  readonly cniBinDir: string;
  readonly cniConfDir: string;
  /** Their *.toml files are merged into the configuration, later ones over earlier ones. */
  readonly dropInDirs?: readonly string[];
  readonly registries?: RegistryFlags;
  /** Label containers; see --selinux. */
  readonly seLinux?: boolean;
  /** The slice that holds the pods, with the systemd cgroup driver: "skiff.slice". */
  readonly slice?: string;
  /** The file of the mount namespace that it must run in. Default: this process's. */
  readonly mountNamespace?: (() => Promise<string>) | undefined;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Nodes that share a machine each have their own directory for CDI specs. */
export const cdiDirOf = (runDir: string): string => join(runDir, 'cdi');

export const nriDirOf = (runDir: string): string => join(runDir, 'nri');
/** Where containerd mounts the pods' network namespaces. */
export const netnsDirOf = (runDir: string): string => join(runDir, 'state', 'io.containerd.grpc.v1.cri', 'netns');
export const dropInDirOf = (dataDir: string): string => join(dataDir, 'conf.d');
/** Says why a changed drop-in was refused, for `skiff status`. */
export const dropInErrorFile = (runDir: string): string => join(runDir, 'drop-in-error');

/** The containerd that Skiff manages. */
export interface Containerd {
  readonly socket: string;
  readonly netnsDir: string;
  /** Names of its runtime handlers. */
  readonly handlers: readonly string[];
  /** Sets the listener for unexpected exits. */
  onExit(listener: (how: string) => void): void;
  /** Sets the function that is called each time containerd has been started again. */
  onRestart(listener: () => void): void;
  /** Sends SIGTERM; it is then started again as after a crash. Containers keep running. */
  restart(): void;
  /** Stops supervising it. containerd and the containers keep running. */
  detach(): void;
  /** Stops containerd. Shims and containers keep running. */
  stop(): Promise<void>;
}

const START_TIMEOUT = 30_000;
const INITIAL_BACKOFF_MS = 500;
const MAX_BACKOFF_MS = 30_000;
/** The restart backoff resets after this much uptime. */
const STABLE = 60_000;
const RECONNECT_MS = 1_000;
const DROP_IN_POLL_MS = 2_000;

/**
 * Starts the installed containerd with its own directories, or adopts one that an earlier agent left running with the
 * same configuration and proxy, and restarts it with backoff. Rejects if containerd or runc is missing, or it fails to start.
 */
export async function startContainerd(options: ContainerdOptions): Promise<Containerd> {
  const supervisor = new Supervisor(options);
  await supervisor.start();
  supervisor.watchSocket();
  supervisor.watchDropIns();
  return supervisor;
}

class Supervisor implements Containerd {
  readonly socket: string;
  readonly #options: ContainerdOptions;
  readonly #program: string;
  readonly #config: string;
  readonly #handlers: Readonly<Record<string, RuntimeHandler>>;
  readonly #pidFile: string;
  #pid = 0;
  #socketWatcher: FSWatcher | undefined;
  #idleSession: ClientHttp2Session | undefined;
  #watched = true;
  #exitListener: ((how: string) => void) | undefined;
  #restartListener: (() => void) | undefined;
  #generated = '';
  /** With the drop-ins. */
  #merged = '';
  /** The drop-ins that were last applied or refused, as JSON. */
  #seenDropIns = '';
  #dropInPoll: Timer | undefined;
  #isReconfiguring = false;
  /** That of the running process. */
  #proxyEnv = proxyEnv();
  #startedAt = 0;
  #backoff = INITIAL_BACKOFF_MS;

  constructor(options: ContainerdOptions) {
    this.#options = options;
    this.socket = join(options.runDir, 'containerd.sock');
    if (Buffer.byteLength(this.socket) > 100) throw new Error(`the socket path is too long: ${this.socket}`);
    this.#program = requireProgram('containerd', 'containerd');
    this.#handlers = installedHandlers();
    this.#pidFile = join(options.runDir, 'containerd.pid');
    this.#config = join(options.dataDir, 'config.toml');
  }

  get netnsDir(): string {
    return netnsDirOf(this.#options.runDir);
  }

  get handlers(): string[] {
    return handlerNames(this.#merged);
  }

  async start(): Promise<void> {
    const { dataDir, runDir, cniBinDir, cniConfDir, registries = {}, log } = this.#options;
    for (const dir of [dataDir, runDir]) await makeDirectory(dir, 0o711);
    // Pods may mount these before containerd has used them.
    for (const dir of [netnsDirOf(runDir), nriDirOf(runDir)]) await makeDirectory(dir, 0o711);
    await makeDirectory(dropInDirOf(dataDir), 0o755).catch(ignoreErrno('ENOSPC'));
    await makeDirectory(cniConfDir, 0o755);
    const [version, snapshotter] = await Promise.all([versionOf(this.#program), chooseSnapshotter(dataDir, log)]);
    const metadataDir = join(dataDir, 'root', 'io.containerd.metadata.v1.bolt');
    await makeDirectory(metadataDir, 0o711);
    // containerd 1.6 panics when its garbage collection cannot write meta.db, as on a full btrfs.
    await turnOffCopyOnWrite(metadataDir, undefined);
    this.#generated = containerdConfig({
      version,
      snapshotter,
      registryDirs: await setUpRegistries(registries, this.#options),
      mayLowerOomScores: hasSysResourceCapability(),
      systemdCgroup: this.#options.slice !== undefined,
      root: join(dataDir, 'root'),
      state: join(runDir, 'state'),
      socket: this.socket,
      runtimes: this.#handlers,
      seLinux: this.#options.seLinux ?? false,
      cniBinDir,
      cniConfDir,
      cdiDir: cdiDirOf(runDir),
      nriDir: nriDirOf(runDir),
      sandboxImage: pauseImage,
    });
    const dropIns = readDropIns(this.#options.dropInDirs ?? []);
    const config = await this.#withDropIns(dropIns);
    this.#merged = config;
    this.#seenDropIns = JSON.stringify(dropIns);
    await rm(dropInErrorFile(runDir), { force: true });
    // An earlier release wrote the same settings in another order, which is no reason for a restart.
    if (!isSameToml(config, (await readFile(this.#config, 'utf8').catch(ignoreErrno('ENOENT'))) ?? '')) {
      // containerd reads its configuration only at start. Containers keep running.
      await replaceFileAsync(this.#config, config, { durability: 'unsynced', beforeRename: () => this.#terminate() });
    }
    const pid = this.#running();
    if (pid && hasCurrentProxy(variablesOf(pid)) && (await this.#isInNamespace(pid)) && (await answers(this.socket))) {
      this.#options.log.info({ pid, socket: this.socket }, 'adopted a running containerd');
      this.#pid = pid;
      this.#proxyEnv = variablesOf(pid);
      this.#watchProcess();
      return;
    }
    // One that does not answer yet holds the database lock. One of an earlier release runs in the host's namespace.
    await this.#terminate();
    await this.#launch();
  }

  async #isInNamespace(pid: number): Promise<boolean> {
    const file = await this.#options.mountNamespace?.();
    if (file === undefined) return true;
    return (await readlink(`/proc/${pid}/ns/mnt`).catch(ignoreErrno('ENOENT'))) === (await readlink(file));
  }

  async #withDropIns(dropIns: readonly DropIn[]): Promise<string> {
    const config = mergeDropIns(this.#generated, dropIns);
    await verifyDropIns(this.#program, config, dropIns, join(this.#options.runDir, 'trial.toml'));
    return config;
  }

  /** Restarts containerd for changed drop-ins or proxy exceptions. After an invalid drop-in it keeps running as it is. */
  watchDropIns(): void {
    const { dropInDirs = [], runDir, clock, log } = this.#options;
    let isBusy = false;
    let lastError = '';
    const report = async (error: unknown) => {
      if (messageOf(error) === lastError) return;
      lastError = messageOf(error);
      log.error(`containerd keeps its configuration: ${lastError}`);
      await writeFile(dropInErrorFile(runDir), lastError).catch(() => {});
    };
    const apply = async () => {
      const seenBefore = this.#seenDropIns;
      // If reading fails, whatever is read next counts as a change.
      this.#seenDropIns = '';
      const dropIns = readDropIns(dropInDirs);
      this.#seenDropIns = JSON.stringify(dropIns);
      if (this.#seenDropIns === seenBefore) return;
      const config = await this.#withDropIns(dropIns);
      lastError = '';
      await rm(dropInErrorFile(runDir), { force: true });
      if (config === this.#merged || !this.#watched) return;
      await replaceFileAsync(this.#config, config, { durability: 'unsynced' });
      this.#merged = config;
      this.#isReconfiguring = true;
      this.restart();
    };
    this.#dropInPoll = poll(clock, DROP_IN_POLL_MS, async () => {
      if (isBusy) return;
      isBusy = true;
      await apply().catch(report);
      if (this.#watched && this.#pid && !this.#isReconfiguring && !hasCurrentProxy(this.#proxyEnv)) {
        this.#isReconfiguring = true;
        this.restart();
      }
      isBusy = false;
    });
  }

  /** containerd never recreates a deleted socket, so it is stopped and then restarted as after a crash. */
  watchSocket(): void {
    const { runDir, log } = this.#options;
    const failed = (error: unknown) => log.warn({ err: error }, "cannot watch containerd's socket");
    const check = () => {
      if (!this.#pid || existsSync(this.socket) || this.#running() !== this.#pid) return;
      log.warn({ socket: this.socket }, "containerd's socket is gone");
      this.restart();
    };
    try {
      this.#socketWatcher = watch(runDir, { persistent: false }, check).on('error', failed);
    } catch (error) {
      failed(error);
    }
  }

  restart(): void {
    if (!this.#pid || this.#running() !== this.#pid) return;
    try {
      process.kill(this.#pid, 'SIGTERM');
    } catch {
      // The process has already exited.
    }
  }

  onExit(listener: (how: string) => void): void {
    this.#exitListener = listener;
  }

  onRestart(listener: () => void): void {
    this.#restartListener = listener;
  }

  detach(): void {
    this.#watched = false;
    this.#dropInPoll?.stop();
    this.#socketWatcher?.close();
    this.#idleSession?.destroy();
  }

  async stop(): Promise<void> {
    this.detach();
    await this.#terminate();
  }

  async #terminate(): Promise<void> {
    const pid = this.#running();
    if (!pid) return;
    process.kill(pid, 'SIGTERM');
    for (let waited = 0; this.#running() === pid; waited += 20) {
      if (waited === 10_000) process.kill(pid, 'SIGKILL');
      if (waited > 15_000) throw new Error(`containerd (process ${pid}) did not exit`);
      await sleep(20);
    }
    killAll(leakedShims(this.socket));
    await rm(this.#pidFile, { force: true });
  }

  /** The process that the pid file names, when that is a containerd with our configuration. */
  #running(): number | undefined {
    try {
      const pid = recordedContainerd(this.#pidFile, this.#config);
      return pid && basename(readlinkSync(`/proc/${pid}/exe`)).startsWith('containerd') ? pid : undefined;
    } catch {
      return undefined;
    }
  }

  async #launch(): Promise<void> {
    const { clock, dataDir, log } = this.#options;
    const logFile = join(dataDir, 'containerd.log');
    await releaseReserve(dataDir);
    const namespace = await this.#options.mountNamespace?.();
    const enter = namespace === undefined ? [] : [requireProgram('nsenter', 'util-linux'), `--mount=${namespace}`];
    const [program = '', ...args] = [...enter, this.#program, '--config', this.#config, '--log-level', 'warn'];
    const out = openSync(logFile, 'a', 0o600);
    this.#proxyEnv = proxyEnv();
    let child: ChildProcess;
    try {
      child = spawn(program, args, {
        detached: true, // its own session, so that it outlives the agent and does not get its ^C
        stdio: ['ignore', out, out],
        env: { ...process.env, ...this.#proxyEnv, PATH: searchPath() },
      });
    } finally {
      closeSync(out);
    }
    // Write the pid file at once, so that containerd is not orphaned if the agent stops during its start.
    if (child.pid !== undefined) writeFileSync(this.#pidFile, String(child.pid), { mode: 0o600 });
    // Containers inherit its limits, and may want core dumps.
    if (child.pid !== undefined) allowCoreDumps(child.pid);
    let ended: string | undefined;
    child.once('error', (error) => {
      ended = error.message;
    });
    child.once('exit', (code, signal) => {
      ended = signal ? `it was killed by ${signal}` : `it exited with code ${code}`;
      if (this.#pid && this.#pid === child.pid) this.#onExit(ended);
    });
    child.unref();
    const { slice } = this.#options;
    if (slice && child.pid !== undefined) await moveToScope(child.pid, slice, log);
    // Waits in real time, even with a fake clock.
    let waited = 0;
    while (!(await answers(this.socket))) {
      if (ended !== undefined) throw new Error(`containerd did not start: ${ended}; see ${logFile}`);
      waited += 20;
      if (waited > START_TIMEOUT) {
        child.kill('SIGKILL');
        throw new Error(`containerd did not start within ${START_TIMEOUT / 1000} s; see ${logFile}`);
      }
      await sleep(20);
    }
    await chmod(this.socket, 0o600);
    this.#pid = child.pid as number; // it runs, so it has a pid
    this.#startedAt = clock.now();
    log.info({ pid: this.#pid, socket: this.socket }, 'started containerd');
  }

  /** An adopted process is not a child, so its exit is detected through an idle connection. */
  #watchProcess(): void {
    const session = connectHttp2('http://containerd', { createConnection: () => connect(this.socket).unref() });
    this.#idleSession = session;
    session.on('error', () => {}); // 'close' follows
    session.once('close', () => {
      if (!this.#watched) return;
      if (!this.#running()) this.#onExit('it is gone');
      else this.#options.clock.after(RECONNECT_MS, () => this.#watched && this.#watchProcess());
    });
  }

  #onExit(how: string): void {
    this.#pid = 0;
    if (!this.#watched) return;
    const { clock, log } = this.#options;
    const isPlanned = this.#isReconfiguring;
    this.#isReconfiguring = false;
    if (isPlanned || clock.now() - this.#startedAt > STABLE) this.#backoff = INITIAL_BACKOFF_MS;
    const wait = this.#backoff;
    this.#backoff = Math.min(2 * wait, MAX_BACKOFF_MS);
    if (isPlanned)
      log.info('restarting containerd for its changed drop-ins or proxy exceptions; containers keep running');
    else {
      log.error({ how, retryInMs: wait }, 'containerd exited, restarting it; containers keep running');
      this.#exitListener?.(how);
    }
    clock.after(wait, () => {
      if (!this.#watched) return;
      this.#launch().then(this.#restartListener, (error: unknown) => this.#onExit(String(error)));
    });
  }
}

/** Whether something accepts connections on a UNIX socket. */
function answers(socket: string): Promise<boolean> {
  return new Promise((resolve) => {
    const connection = connect(socket);
    const finish = (yes: boolean) => {
      connection.destroy();
      resolve(yes);
    };
    connection.once('connect', () => finish(true));
    connection.once('error', () => finish(false));
  });
}
