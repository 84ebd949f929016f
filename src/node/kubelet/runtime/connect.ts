import { existsSync, statSync } from 'node:fs';
import { chmod, stat } from 'node:fs/promises';
import { release } from 'node:os';
import { dirname } from 'node:path';
import type { Clock } from '../../../lib/async/clock.ts';
import { jsonParse } from '../../../lib/json-parse.ts';
import type { Logger } from '../../../lib/log.ts';
import {
  type Containerd,
  type ContainerdOptions,
  startContainerd,
} from '../../container-runtime/containerd/containerd.ts';
import { fillReserve } from '../../container-runtime/containerd/disk-reserve.ts';
import type { CgroupDriverName } from '../../container-runtime/containerd/external.ts';
import {
  inspectRuntime,
  runtimeConfigText,
  shareCniConfig,
  socketPath,
} from '../../container-runtime/containerd/external.ts';
import { ImageStore } from '../../container-runtime/containerd/image-store.ts';
import { restoreLeases, startsOver } from '../../container-runtime/containerd/orphaned-leases.ts';
import { RecoveryGuard } from '../../container-runtime/containerd/recovery-guard.ts';
import { configuredSnapshotter } from '../../container-runtime/containerd/snapshotter.ts';
import { podsWithUnloadedContainers } from '../../container-runtime/containerd/unloaded-containers.ts';
import { CriClient } from '../../container-runtime/cri/client.ts';
import { type RuntimeFeatures, runtimeFeatures } from '../../container-runtime/cri/features.ts';
import { handlersWithRro } from '../../container-runtime/cri/rro-option.ts';
import { importPauseImage, pauseImageKeeper } from '../../container-runtime/images/import-pause.ts';
import { savedImagesDir } from '../../container-runtime/images/saved-format.ts';
import { rpcMessage } from '../../container-runtime/util/rpc-error.ts';
import { checkRuntimeFlags } from './check-flags.ts';

type ManagedOptions = Omit<ContainerdOptions, 'clock' | 'log'>;

interface ExternalOptions extends Partial<Pick<ContainerdOptions, 'cniConfDir' | 'registries' | 'seLinux'>> {
  /** A path or a unix:// URL. */
  readonly socket: string;
}

/** The socket of a running CRI runtime, or what is needed to start containerd. */
export type RuntimeOptions = ExternalOptions | ManagedOptions;

export interface RuntimeConnection {
  /** Set when Skiff runs containerd itself. */
  readonly containerd: Containerd | undefined;
  readonly socket: string;
  readonly cri: CriClient;
  readonly imageStore: ImageStore;
  /** "containerd://1.6.20" */
  readonly version: string;
  readonly snapshotter: string;
  readonly features: RuntimeFeatures;
  /** It labels containers on a host with SELinux. */
  readonly seLinux: boolean;
  /** As reported by an external runtime. */
  readonly cgroupDriver?: CgroupDriverName;
  /** Absent for an external runtime. */
  readonly recovery?: RecoveryGuard;
  /** Restores the pause image and the address leases, if they are lost. Absent for an external runtime. */
  readonly prepareSandbox?: () => Promise<void>;
  /** Lets pods in user namespaces reach their root file systems. Absent for an external runtime. */
  readonly allowUserNamespaces?: () => Promise<void>;
  /** The runtime and its containers keep running. */
  close(): void;
}

const RETRY = 1_000;

/** Starts or finds the container runtime and waits until it can run pods. */
export async function connectRuntime(options: RuntimeOptions, clock: Clock, log: Logger): Promise<RuntimeConnection> {
  checkRuntimeFlags({ ...options, isExternal: !('dataDir' in options) });
  return 'dataDir' in options ? connectManaged(options, clock, log) : connectExternal(options, clock, log);
}

async function connectManaged(options: ManagedOptions, clock: Clock, log: Logger): Promise<RuntimeConnection> {
  const { dataDir, seLinux = false } = options;
  const containerd = await startContainerd({ ...options, clock, log });
  const clients = await openClients(containerd.socket, clock);
  const keepPauseImage = pauseImageKeeper(clients.cri, dataDir, log);
  const keepLeases = async () => {
    if (await startsOver(options.cniConfDir)) await restoreLeases(options.cniConfDir, clients.cri);
  };
  const prepareSandbox = async () => {
    await keepPauseImage();
    await keepLeases().catch((error: unknown) => log.warn({ err: error }, "cannot check the pods' address leases"));
  };
  await importPauseImage(clients.cri, dataDir);
  if (existsSync(savedImagesDir(dataDir))) {
    const { importSavedImages } = await import('../../container-runtime/images/saved-import.ts');
    await importSavedImages({ cri: clients.cri, store: clients.imageStore }, dataDir);
  }
  const { socket } = containerd;
  const recovery = new RecoveryGuard({
    // containerd creates its socket anew at every start.
    startedAt: () => statSync(socket, { throwIfNoEntry: false })?.mtimeMs,
    findAffectedPods: (startedAt) => podsWithUnloadedContainers(clients.cri, { socket, dataDir }, startedAt),
    fillReserve: () => fillReserve(dataDir),
    restart: () => containerd.restart(),
    clock,
    log,
  });
  const close = () => {
    recovery.stop();
    containerd.detach();
    clients.close();
  };
  const readFeatures = () => featuresOf(clients, ['', ...containerd.handlers]);
  const features = await readFeatures();
  // A drop-in may have added handlers. Update the object in place, because its users keep a reference.
  containerd.onRestart(() => {
    criReady(clients.cri, clock)
      .then(async () => Object.assign(features, await readFeatures()))
      .catch((error: unknown) => log.warn({ err: error }, "cannot read containerd's runtime handlers"));
  });
  const snapshotter = await configuredSnapshotter(dataDir);
  const allowUserNamespaces = async () => {
    for (const dir of [dirname(options.runDir), options.runDir]) await chmod(dir, (await stat(dir)).mode | 0o011);
  };
  return {
    ...clients,
    containerd,
    recovery,
    snapshotter,
    features,
    seLinux,
    prepareSandbox,
    allowUserNamespaces,
    close,
  };
}

async function connectExternal(options: ExternalOptions, clock: Clock, log: Logger): Promise<RuntimeConnection> {
  const clients = await openClients(socketPath(options.socket), clock);
  const { cniConfDir, ...settings } = await inspectRuntime(clients.socket);
  const features = await featuresOf(clients, []);
  const unshare = options.cniConfDir ? shareCniConfig(options.cniConfDir, cniConfDir, log) : undefined;
  const close = () => {
    unshare?.();
    clients.close();
  };
  return { ...clients, containerd: undefined, ...settings, features, close };
}

async function openClients(socket: string, clock: Clock) {
  const cri = new CriClient(socket);
  const imageStore = new ImageStore(socket);
  const close = () => {
    cri.close();
    imageStore.close();
  };
  return { socket, cri, imageStore, version: await criReady(cri, clock), close };
}

/** Waits until the runtime answers; resolves with "containerd://1.6.20". */
export async function criReady(cri: CriClient, clock: Clock): Promise<string> {
  for (let attempt = 1; ; attempt++) {
    try {
      const { runtimeName, runtimeVersion } = await cri.version();
      return `${runtimeName}://${runtimeVersion.replace(/^v/, '')}`;
    } catch (error) {
      if (attempt === 30)
        throw new Error(`the container runtime at ${cri.endpoint} is not responding: ${rpcMessage(error)}`);
      await clock.sleep(RETRY);
    }
  }
}

async function featuresOf({ cri, socket }: { cri: CriClient; socket: string }, configured: readonly string[]) {
  const reported = await cri.features();
  if (reported.runtimeHandlers.length > 0) return runtimeFeatures(reported, configured);
  const config: unknown = jsonParse((await runtimeConfigText(socket)) ?? '{}');
  return runtimeFeatures(reported, configured, await handlersWithRro(config, release()));
}
