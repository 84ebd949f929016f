import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { readFile, readlink, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pauseImage } from '../../../kube/api/contracts/pause-image.ts';
import type { Clock, Timer } from '../../../lib/async/clock.ts';
import { poll } from '../../../lib/async/poll.ts';
import { ignoreErrno, unlessErrno } from '../../../lib/errors/errno.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { turnOffCopyOnWrite } from '../../../lib/fs/copy-on-write.ts';
import { identityOf } from '../../../lib/fs/kept-file.ts';
import { makeDirectory } from '../../../lib/fs/make-directory.ts';
import { replaceFile, replaceFileAsync } from '../../../lib/fs/replace-file.ts';
import type { Logger } from '../../../lib/log.ts';
import { hasCurrentProxy, proxyEnv } from '../../../lib/net/proxy/current.ts';
import { killAll } from '../../../lib/process/kill-all.ts';
import { commandLineOf, variablesOf } from '../../../lib/process/process-view.ts';
import { type Program, Supervisor } from '../../../lib/process/supervisor.ts';
import { CriClient } from '../cri/client.ts';
import { isUnanswered } from '../util/rpc-error.ts';
import { hasSysResourceCapability } from '../util/sys-resource.ts';
import { containerdConfig } from './config.ts';
import { type DropIn, handlerNames, mergeDropIns, readDropIns, verifyDropIns } from './drop-ins.ts';
import { installedHandlers, type RuntimeHandler } from './handlers.ts';
import { isListening, launchContainerd } from './launch.ts';
import { leakedShims, recordedContainerd } from './processes.ts';
import { requireProgram, versionOf } from './programs.ts';
import { refreshRegistries, setUpRegistries } from './registries.ts';
import type { RegistryFlags } from './registry-flags.ts';
import { chooseSnapshotter } from './snapshotter.ts';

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

const POLL_MS = 2_000;
const POLLS_PER_REFRESH = 15;

/**
 * Starts the installed containerd with its own directories, or adopts one that an earlier agent left running with the
 * same configuration and proxy, and supervises it. Rejects if containerd or runc is missing, or it fails to start.
 */
export async function startContainerd(options: ContainerdOptions): Promise<Containerd> {
  const containerd = new ManagedContainerd(options);
  await containerd.start();
  containerd.supervise();
  return containerd;
}

class ManagedContainerd implements Containerd {
  readonly socket: string;
  readonly #options: ContainerdOptions;
  readonly #program: string;
  readonly #config: string;
  readonly #handlers: Readonly<Record<string, RuntimeHandler>>;
  readonly #pidFile: string;
  #pid = 0;
  #supervisor: Supervisor | undefined;
  readonly #cri: CriClient;
  #watched = true;
  #exitListener: ((how: string) => void) | undefined;
  #restartListener: (() => void) | undefined;
  #generated = '';
  /** With the drop-ins. */
  #merged = '';
  /** The drop-ins that were last applied or refused, as JSON. */
  #seenDropIns = '';
  #poll: Timer | undefined;
  /** Identifies the CNI directory that the process watches, also for the next agent. */
  readonly #watchedDirFile: string;
  #refreshError = '';
  /** That of the running process. */
  #proxyEnv = proxyEnv();

  constructor(options: ContainerdOptions) {
    this.#options = options;
    this.socket = join(options.runDir, 'containerd.sock');
    if (Buffer.byteLength(this.socket) > 100) throw new Error(`the socket path is too long: ${this.socket}`);
    this.#program = requireProgram('containerd', 'containerd');
    this.#handlers = installedHandlers();
    this.#pidFile = join(options.runDir, 'containerd.pid');
    this.#watchedDirFile = join(options.runDir, 'watched-dir');
    this.#config = join(options.dataDir, 'config.toml');
    this.#cri = new CriClient(this.socket);
  }

  get netnsDir(): string {
    return netnsDirOf(this.#options.runDir);
  }

  get handlers(): string[] {
    return handlerNames(this.#merged);
  }

  async start(): Promise<void> {
    const { dataDir, runDir, cniBinDir, cniConfDir, registries = {}, log } = this.#options;
    await this.#makeDirectories();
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
    await this.#writeConfig();
    const pid = this.#running();
    if (
      pid &&
      hasCurrentProxy(variablesOf(pid)) &&
      (await this.#isInNamespace(pid)) &&
      (await isListening(this.socket))
    ) {
      this.#options.log.info({ pid, socket: this.socket }, 'adopted a running containerd');
      this.#pid = pid;
      this.#proxyEnv = variablesOf(pid);
      return;
    }
    // One that does not answer yet holds the database lock. One of an earlier release runs in the host's namespace.
    await this.#terminate();
    await this.#launch();
  }

  async #makeDirectories(): Promise<void> {
    const { dataDir, runDir, cniConfDir } = this.#options;
    // Pods may mount the last two before containerd has used them.
    for (const dir of [dataDir, runDir, netnsDirOf(runDir), nriDirOf(runDir)]) await makeDirectory(dir, 0o711);
    await makeDirectory(dropInDirOf(dataDir), 0o755).catch(ignoreErrno('ENOSPC'));
    await makeDirectory(cniConfDir, 0o755);
  }

  async #writeConfig(): Promise<void> {
    if ((await readFile(this.#config, 'utf8').catch(ignoreErrno('ENOENT'))) === this.#merged) return;
    // containerd reads its configuration only at start. Containers keep running.
    await replaceFileAsync(this.#config, this.#merged, {
      durability: 'unsynced',
      beforeRename: () => this.#terminate(),
    });
  }

  supervise(): void {
    const { clock, log } = this.#options;
    const program: Program = {
      name: 'containerd',
      find: () => this.#running(),
      probe: () => this.#cri.version().catch(unlessAnswer),
      start: async () => {
        // Its files may have been deleted or damaged while it ran.
        await this.#makeDirectories();
        await this.#writeConfig();
        await this.#launch();
        this.#restartListener?.();
      },
    };
    this.#supervisor = new Supervisor(program, { clock, log, onFailure: (cause) => this.#exitListener?.(cause) });
    this.#watchInputs();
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
  #watchInputs(): void {
    const { dropInDirs = [], runDir, clock, log } = this.#options;
    let isBusy = false;
    let polls = 0;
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
      this.#reconfigure();
    };
    this.#poll = poll(clock, POLL_MS, async () => {
      if (isBusy) return;
      isBusy = true;
      await apply().catch(report);
      if (this.#watched && this.#pid) this.#checkProcess();
      if (this.#watched && this.#pid && ++polls % POLLS_PER_REFRESH === 0) this.#refreshFiles();
      isBusy = false;
    });
  }

  /** They may have been deleted or damaged. */
  #refreshFiles(): void {
    const { dataDir, cniConfDir, registries = {}, log } = this.#options;
    if (!existsSync(dataDir)) return;
    try {
      // containerd goes on watching a deleted directory.
      const watched = unlessErrno(['ENOENT'], () => readFileSync(this.#watchedDirFile, 'utf8'));
      if (!watched) this.#recordWatchedDir();
      else if (watched !== identityOf(cniConfDir)) this.restart();
      replaceFile(this.#pidFile, String(this.#pid), { durability: 'unsynced' });
      replaceFile(this.#config, this.#merged, { durability: 'unsynced' });
      refreshRegistries(registries, this.#options);
      this.#refreshError = '';
    } catch (error) {
      if (messageOf(error) !== this.#refreshError) log.warn(`cannot refresh containerd's files: ${messageOf(error)}`);
      this.#refreshError = messageOf(error);
    }
  }

  #checkProcess(): void {
    // An adopted process is not a child, so nothing reports its exit.
    if (!commandLineOf(this.#pid)[0]) this.#onExit(undefined);
    // containerd never recreates a deleted socket.
    else if (!existsSync(this.socket)) this.restart();
    else if (!hasCurrentProxy(this.#proxyEnv)) this.#reconfigure();
  }

  #reconfigure(): void {
    this.#options.log.info(
      'restarting containerd for its changed drop-ins or proxy exceptions; containers keep running',
    );
    this.#supervisor?.expectExit();
    this.restart();
  }

  restart(): void {
    const pid = this.#running();
    if (pid) unlessErrno(['ESRCH'], () => process.kill(pid, 'SIGTERM'));
  }

  onExit(listener: (how: string) => void): void {
    this.#exitListener = listener;
  }

  onRestart(listener: () => void): void {
    this.#restartListener = listener;
  }

  detach(): void {
    this.#watched = false;
    this.#poll?.stop();
    this.#supervisor?.stop();
    this.#cri.close();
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

  #running(): number | undefined {
    return recordedContainerd(this.#pidFile, this.#config);
  }

  async #launch(): Promise<void> {
    const files = { program: this.#program, config: this.#config, socket: this.socket, pidFile: this.#pidFile };
    this.#proxyEnv = proxyEnv();
    this.#pid = 0;
    this.#recordWatchedDir();
    this.#pid = await launchContainerd({ ...this.#options, ...files, onExit: (cause) => this.#onExit(cause) });
  }

  #recordWatchedDir(): void {
    unlessErrno(['ENOSPC'], () => writeFileSync(this.#watchedDirFile, identityOf(this.#options.cniConfDir) ?? 'none'));
  }

  #onExit(cause: string | undefined): void {
    this.#pid = 0;
    this.#supervisor?.exited(cause);
  }
}

/** An error is a sign of life too: containerd refuses calls while it recovers its containers. */
function unlessAnswer(error: unknown): void {
  if (isUnanswered(error)) throw error;
}
