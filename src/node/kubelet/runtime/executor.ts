import { randomBytes } from 'node:crypto';
import { appendFile, chmod, mkdir, readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ULIMIT_CAPPED_REASON } from '../../../kube/api/contracts/container-options.ts';
import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import type { AnyContainer } from '../../../kube/api/helpers/pod-containers.ts';
import type { ClusterVersion } from '../../../kube/client/cluster-version.ts';
import type { EventRecorder } from '../../../kube/client/recorder.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import { untilAborted } from '../../../lib/async/until-aborted.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { removeTree } from '../../../lib/fs/remove-tree.ts';
import { type CriClient, ignoreNotFound } from '../../container-runtime/cri/client.ts';
import { annotations, containerHash } from '../../container-runtime/cri/labels.ts';
import type { ContainerConfig, Image, PodSandboxConfig } from '../../container-runtime/cri/types.ts';
import { rpcMessage } from '../../container-runtime/util/rpc-error.ts';
import { containerControl } from '../container/control.ts';
import { containerReference, podUid } from '../container/pod.ts';
import { hostsFile, removeTerminationLog, terminationLogsDir } from '../container/pod-files.ts';
import { findContainer, type RuntimeContainer, type RuntimePod } from '../container/state.ts';
import { applyEdits, type ContainerEdits } from '../devices/cdi/container-edits.ts';
import { ContainerConfigError, type ResolveEnv } from '../env/types.ts';
import type { ImageManager } from '../images/manager.ts';
import { ImageError } from '../images/manager.ts';
import type { PodVolumes } from '../volumes/types.ts';
import { carryLayer, carryLog, layerOf } from './carry-over.ts';
import { containerConfig, podFileMount } from './container-config.ts';
import type { CpuPlacement, NodeMemory } from './container-resources.ts';
import { deferredCommand, IDLE_PROGRAM, writeIdleProgram } from './deferred-command.ts';
import { dnsWarnings } from './dns.ts';
import { mayEnterFirstProcess, withoutPidfdOfHostInit } from './first-process.ts';
import { createUnlessRefused, sandboxRefusal } from './guarded-sandbox.ts';
import { hookEvent, runHook } from './hooks.ts';
import { writeHostsFile } from './hosts-file.ts';
import type { PodIsolation } from './isolation.ts';
import { discardKeptLayer, type KeptLayer, keptLayer } from './kept-layers.ts';
import type { NetworkPolicyHooks } from './network-policy-hooks.ts';
import { applyProcessLimits, type ProcessLimits, processLimits } from './process-limits.ts';
import { rroMounts, withRroOption, writableSubmounts } from './recursive-read-only.ts';
import { checkRequiredMounts } from './required-mounts.ts';
import { recordResolvConf } from './resolv-conf-sync.ts';
import { podLogDir, type SandboxSettings, sandboxConfig } from './sandbox-config.ts';
import type { Terminator } from './terminator.ts';
import { variablesToUnset, withoutVariables } from './unset-env.ts';

/** A container could not be started. `reason` is that of its waiting state. */
export class StartError extends Error {
  readonly reason: string;
  /** Milliseconds until a retry. Undefined means on the next change, or with backoff. */
  readonly retryAfter: number | undefined;

  constructor(reason: string, message: string, retryAfter?: number) {
    super(message);
    this.name = 'StartError';
    this.reason = reason;
    this.retryAfter = retryAfter;
  }
}

export interface ExecutorOptions {
  readonly cri: CriClient;
  readonly images: ImageManager;
  readonly recorder: EventRecorder;
  readonly resolveEnv: ResolveEnv;
  readonly deviceEdits: (pod: Pod, container: string, signal: AbortSignal) => Promise<ContainerEdits | undefined>;
  readonly clock: Clock;
  readonly version?: ClusterVersion;
  readonly terminator: Terminator;
  readonly prepareSandbox?: () => Promise<void>;
  readonly networkPolicy?: NetworkPolicyHooks;
  readonly podNetworkRefusal?: (pod: Pod) => string | undefined;
  readonly setUpDockerDns: (pod: Pod, sandboxId: string, podIPs: readonly string[]) => Promise<void>;
  readonly settings: SandboxSettings;
  /** `<podsDir>/<uid>`: hosts file and termination messages; volumes are beside them. */
  readonly podsDir: string;
  readonly hostIPs: () => readonly string[];
  readonly memory: () => NodeMemory;
  readonly cpus: CpuPlacement;
  readonly isolation: (pod: Pod, handler: string) => Promise<PodIsolation>;
  readonly runtimeHandler: (pod: Pod) => Promise<string>;
  readonly cgroupPath: (pod: Pod) => string;
}

export interface ContainerStart {
  readonly pod: Pod;
  readonly container: AnyContainer;
  readonly sandbox: { readonly id: string; readonly attempt: number };
  readonly runtime: RuntimePod | undefined;
  readonly podIPs: readonly string[];
  readonly volumes: PodVolumes;
  readonly signal: AbortSignal;
  /** Gets the container's ID once the whole start has succeeded. */
  readonly onStarted?: (id: string) => void;
}

/** Creates and removes sandboxes and containers, and records their events. */
export class Executor {
  readonly #options: ExecutorOptions;

  constructor(options: ExecutorOptions) {
    this.#options = options;
  }

  /** Returns the sandbox's ID. Rejects with the runtime's error after recording an event. */
  async createSandbox(pod: Pod, attempt: number): Promise<string> {
    const { cri, podsDir, recorder, runtimeHandler } = this.#options;
    try {
      const handler = await runtimeHandler(pod);
      for (const message of await dnsWarnings(pod, this.#options.settings))
        recorder.event(pod, 'Warning', 'DNSConfigForming', message);
      const config = await this.#sandboxConfig(pod, attempt, await this.#options.isolation(pod, handler));
      await mkdir(config.logDirectory, { recursive: true, mode: 0o755 });
      await recordResolvConf(join(podsDir, podUid(pod)), config.dnsConfig);
      const marked = { ...config.annotations, ...(handler && { [annotations.runtimeHandler]: handler }) };
      await this.#options.prepareSandbox?.();
      const refusal = () => sandboxRefusal(pod, () => this.#options.podNetworkRefusal?.(pod));
      return await createUnlessRefused(cri, refusal, () =>
        cri.runPodSandbox({ ...config, annotations: marked }, handler),
      );
    } catch (error) {
      recorder.event(pod, 'Warning', 'FailedCreatePodSandBox', `Failed to create pod sandbox: ${rpcMessage(error)}`);
      throw error;
    }
  }

  /** Pulls, creates and starts a container and runs its postStart hook. Rejects with StartError. */
  async start(request: ContainerStart): Promise<void> {
    const { pod, container, sandbox, runtime, podIPs, volumes, signal } = request;
    const { cpus, cri, images, recorder } = this.#options;
    const step = <T>(reason: string, run: () => Promise<T>) =>
      run().catch((error: unknown) => {
        if (signal.aborted) throw error;
        this.#recordEvent(pod, container.name, 'Warning', 'Failed', `Error: ${messageOf(error)}`);
        throw new StartError(reason, messageOf(error));
      });
    const handler = runtime?.sandboxes.find(({ id }) => id === sandbox.id)?.handler ?? '';
    const isolation = await step('CreateContainerConfigError', () => this.#options.isolation(pod, handler));
    const podSandbox = await this.#sandboxConfig(pod, sandbox.attempt, isolation);
    const earlier = keptInstances(request);
    const kept = await this.#keptLayer(request);
    const imageId = kept ? kept.imageId : earlier[0] && (await this.#imageIdOf(earlier[0]));
    const keptImage = imageId ? await cri.imageStatus(imageId) : undefined;
    const ensured = keptImage ? Promise.resolve(keptImage) : images.ensure(pod, container, podSandbox);
    const image = await untilAborted(ensured, signal).catch((error: unknown) => {
      if (error instanceof ImageError) throw new StartError(error.reason, error.message, error.retryAfter);
      throw error;
    });
    if (!pod.spec.hostNetwork && !runtime?.containers.some(({ sandboxId }) => sandboxId === sandbox.id)) {
      await Promise.all([
        this.#prepareNetwork(pod, container, podIPs, signal),
        step('DockerDNSNotReady', () => this.#options.setUpDockerDns(pod, sandbox.id, podIPs)),
      ]);
    }
    const limits = await step('CreateContainerConfigError', async () => processLimits(pod, container));
    const unset = await step('CreateContainerConfigError', async () => variablesToUnset(pod, container.name));
    const { config, rroPaths } = await step('CreateContainerConfigError', () =>
      this.#containerConfig(request, image, isolation),
    );
    if (signal.aborted) throw signal.reason;

    const id = await step('CreateContainerError', async () => {
      const resources = cpus.confine(podUid(pod), container.name, config.linux.resources);
      const created = await cri.createContainer(
        sandbox.id,
        { ...config, linux: { ...config.linux, resources } },
        podSandbox,
      );
      if (limits) await this.#limit(request, created, limits);
      if (unset.length > 0) await this.#unset(created, unset);
      if (rroPaths.length > 0) await this.#makeRecursive(created, rroPaths);
      if (mayEnterFirstProcess(pod, container, config.mounts))
        await this.#editSpec(created, "show the node's process 1", withoutPidfdOfHostInit);
      return created;
    }).catch(async (error: unknown) => {
      const file = config.annotations[annotations.terminationMessageFile];
      await removeTerminationLog(this.#options.podsDir, podUid(pod), container.name, file);
      throw error;
    });
    this.#recordEvent(pod, container.name, 'Normal', 'Created', 'Container created');
    if (containerControl(pod, container.name))
      await step('CreateContainerError', () => this.#carryOver(request, id, config, earlier, kept));
    await step('RunContainerError', () => cri.startContainer(id));
    this.#recordEvent(pod, container.name, 'Normal', 'Started', 'Container started');
    if (volumes.unenforcedOptions?.length) {
      const message = `The mount options ${volumes.unenforcedOptions.join(', ')} may have no effect in the container; do not rely on them`;
      recorder.event(pod, 'Warning', 'MountOptionsNotEnforced', message);
    }
    await this.#postStart(request, id, config.annotations[annotations.terminationMessageFile]);
    request.onStarted?.(id);
  }

  /** The status names the image by a digest, which a later load may have removed. The list has its ID. */
  async #imageIdOf({ id, sandboxId }: RuntimeContainer): Promise<string | undefined> {
    return (await this.#options.cri.listContainers({ podSandboxId: sandboxId })).find((one) => one.id === id)?.imageRef;
  }

  async #keptLayer({ pod, container }: ContainerStart): Promise<KeptLayer | undefined> {
    const { name } = container;
    if (!containerControl(pod, name)) return undefined;
    return keptLayer(this.#options.podsDir, podUid(pod), { name, hash: containerHash(container) });
  }

  async #carryOver(
    request: ContainerStart,
    id: string,
    config: ContainerConfig,
    earlier: readonly RuntimeContainer[],
    kept: KeptLayer | undefined,
  ) {
    const { pod, container, runtime } = request;
    const { cri, podsDir, settings } = this.#options;
    const directoryOf = (one: string) => layerOf(cri.endpoint, one);
    const isKept = (kept || earlier.length > 0) && (await carryLayer(earlier, id, directoryOf, kept?.directory));
    await discardKeptLayer(podsDir, podUid(pod), container.name);
    if (!isKept && (findContainer(runtime, container.name) || config.metadata.attempt > 0))
      this.#recordEvent(
        pod,
        container.name,
        'Warning',
        'WritableLayerLost',
        'The container starts from its image again',
      );
    await carryLog(join(podLogDir(settings.logDir, pod), container.name), config.metadata.attempt);
  }

  async #limit({ pod, container, sandbox }: ContainerStart, id: string, limits: ProcessLimits): Promise<void> {
    const { cri } = this.#options;
    try {
      const warning = await applyProcessLimits(cri, { sandbox: sandbox.id, container: id }, limits);
      if (warning) this.#recordEvent(pod, container.name, 'Warning', ULIMIT_CAPPED_REASON, warning);
    } catch (error) {
      await cri.removeContainer(id).catch(ignoreNotFound);
      throw new Error(`cannot set ulimits or the PID limit, which need containerd: ${messageOf(error)}`);
    }
  }

  #unset(id: string, names: readonly string[]): Promise<void> {
    return this.#editSpec(id, 'unset environment variables', (spec) => withoutVariables(spec, names));
  }

  #makeRecursive(id: string, paths: readonly string[]): Promise<void> {
    return this.#editSpec(id, 'make submounts read-only', (spec) => withRroOption(spec, paths));
  }

  async #editSpec(id: string, purpose: string, edit: (spec: string) => string): Promise<void> {
    const { cri } = this.#options;
    try {
      await cri.editSpec(id, edit);
    } catch (error) {
      await cri.removeContainer(id).catch(ignoreNotFound);
      throw new Error(`cannot ${purpose}, which needs containerd: ${messageOf(error)}`);
    }
  }

  /** Also creates the files and directories that the configuration names. */
  async #containerConfig(request: ContainerStart, image: Image, isolation: PodIsolation) {
    const { pod, container, runtime, podIPs, volumes, signal } = request;
    const { deviceEdits, hostIPs, memory, podsDir, resolveEnv, settings } = this.#options;
    await checkRequiredMounts(pod, container, () => this.#options.cri.imageConfiguration(image.id));
    const earlier = findContainer(runtime, container.name);
    const logs = join(podLogDir(settings.logDir, pod), container.name);
    const warn = (message: string) =>
      this.#recordEvent(pod, container.name, 'Warning', 'InvalidEnvironmentVariable', message);
    const env = await resolveEnv(pod, container.name, { podIPs, hostIPs: hostIPs(), readFile: volumes.readFile, warn });
    const edits = await untilAborted(deviceEdits(pod, container.name, signal), signal);
    const { mounts, devices, warnings = [] } = await volumes.mountsFor(container.name, env);
    for (const warning of warnings) this.#recordEvent(pod, container.name, 'Warning', 'MountPointMissing', warning);
    for (const warning of writableSubmounts(mounts, isolation))
      this.#recordEvent(pod, container.name, 'Warning', 'SubmountsWritable', warning);
    const directory = join(podsDir, podUid(pod));
    const hosts = podFileMount(hostsFile(podsDir, podUid(pod)), '/etc/hosts');
    await mkdir(directory, { recursive: true, mode: 0o750 });
    await writeHostsFile(hosts.hostPath, pod, podIPs, settings.clusterDomain);
    const control = containerControl(pod, container.name);
    const idle = control?.deferCommand
      ? [{ ...podFileMount(await writeIdleProgram(directory), IDLE_PROGRAM), readonly: true }]
      : [];
    const ownMounts = mounts.some((mount) => mount.containerPath === hosts.containerPath) ? idle : [hosts, ...idle];
    const attempts = earlier ? earlier.restartCount + 1 : await attemptsInLogs(logs);
    const config = containerConfig({
      pod,
      container,
      restartCount: Math.max(attempts, control?.minRestartCount ?? 0),
      image,
      env: edits ? new Map([...Object.entries(edits.env), ...env]) : env,
      mounts: [...mounts, ...ownMounts],
      devices,
      volumeGroups: volumes.groups ?? [],
      memory: memory(),
      isolation,
      terminationMessageFile: await this.#terminationMessageFile(pod, container),
      targetId: 'targetContainerName' in container ? targetOf(runtime, container.targetContainerName) : undefined,
    });
    await mkdir(logs, { recursive: true });
    const deferred =
      control?.deferCommand && deferredCommand(config, await this.#options.cri.imageConfiguration(image.id));
    const rro = rroMounts(mounts, isolation);
    const annotated = { ...config, annotations: { ...config.annotations, ...rro.annotations } };
    return { config: applyEdits({ ...annotated, ...deferred }, edits), rroPaths: rro.paths };
  }

  async #postStart(
    { pod, container, podIPs, signal }: ContainerStart,
    id: string,
    messageFile: string | undefined,
  ): Promise<void> {
    const { clock, cri, terminator } = this.#options;
    const hook = container.lifecycle?.postStart;
    if (!hook) return;
    try {
      const context = {
        cri,
        clock,
        pod,
        container,
        containerId: id,
        podIP: podIPs[0] ?? '',
        signal,
        version: this.#options.version,
      };
      await untilAborted(runHook(hook, context), signal);
    } catch (error) {
      if (signal.aborted) throw error;
      const [reason, message] = ['FailedPostStartHook', messageOf(error)] as const;
      this.#recordEvent(pod, container.name, 'Warning', reason, hookEvent('PostStartHook', error));
      // The waiting state has the hook's output only until the next start, and never if there is none.
      if (messageFile) await appendFile(messageFile, message).catch(() => {});
      await terminator.kill(pod, { container, id, message: reason, reason }, podIPs);
      throw new StartError('PostStartHookError', message);
    }
  }

  /** Removes a stopped instance, and the logs of those before it. Its own log stays: the next one is numbered by it. */
  async removeContainer(pod: Pod, { id, name, restartCount, terminationLog }: RuntimeContainer): Promise<void> {
    const { cri, podsDir, settings } = this.#options;
    const logs = join(podLogDir(settings.logDir, pod), name);
    for (const file of await readdir(logs).catch(() => []))
      if (Number.parseInt(file, 10) < restartCount) await rm(join(logs, file), { force: true });
    await cri.removeContainer(id).catch(ignoreNotFound);
    await removeTerminationLog(podsDir, podUid(pod), name, terminationLog);
  }

  /** Removes a stopped pod's containers, sandboxes and logs. */
  async removePod(runtime: RuntimePod): Promise<void> {
    const { cri, settings, terminator } = this.#options;
    for (const container of runtime.containers) await cri.removeContainer(container.id).catch(ignoreNotFound);
    for (const sandbox of runtime.sandboxes) {
      await terminator.stopSandbox(runtime.uid, sandbox.id);
      await cri.removePodSandbox(sandbox.id).catch(ignoreNotFound);
    }
    await removeTree(podLogDir(settings.logDir, { metadata: runtime }));
  }

  async #prepareNetwork(
    pod: Pod,
    { name }: AnyContainer,
    podIPs: readonly string[],
    signal: AbortSignal,
  ): Promise<void> {
    const { networkPolicy } = this.#options;
    if (!networkPolicy) return;
    try {
      await untilAborted(networkPolicy.prepare(pod, podIPs), signal);
    } catch (error) {
      if (signal.aborted) throw error;
      const message = `NetworkPolicy is not in force for the pod: ${messageOf(error)}`;
      this.#recordEvent(pod, name, 'Warning', 'NetworkPolicyNotReady', message);
      throw new StartError('NetworkPolicyNotReady', message);
    }
  }

  #sandboxConfig(pod: Pod, attempt: number, isolation: PodIsolation): Promise<PodSandboxConfig> {
    return sandboxConfig(pod, attempt, this.#options.cgroupPath(pod), this.#options.settings, isolation);
  }

  async #terminationMessageFile(pod: Pod, container: AnyContainer): Promise<string> {
    const dir = join(terminationLogsDir(this.#options.podsDir, podUid(pod)), container.name);
    await mkdir(dir, { recursive: true, mode: 0o750 });
    const file = join(dir, randomBytes(4).toString('hex'));
    // Must be writable by any container user.
    await writeFile(file, '', { mode: 0o666 });
    await chmod(file, 0o666);
    return file;
  }

  #recordEvent(pod: Pod, container: string, type: 'Normal' | 'Warning', reason: string, message: string): void {
    this.#options.recorder.event(containerReference(pod, container), type, reason, message);
  }
}

/** The instances whose image and writable layer the next one continues with, newest first. */
function keptInstances({ pod, container, runtime }: ContainerStart): RuntimeContainer[] {
  const instances = containerControl(pod, container.name) ? (runtime?.containers ?? []) : [];
  const own = instances.filter(({ name }) => name === container.name);
  const changed = own.findIndex(({ hash }) => hash !== containerHash(container));
  return changed < 0 ? own : own.slice(0, changed);
}

function targetOf(runtime: RuntimePod | undefined, name: string | undefined): string | undefined {
  if (!name) return undefined;
  const target = findContainer(runtime, name);
  // The runtime refuses one that has exited, unless the pod's containers share their processes anyway.
  if (!target) throw new ContainerConfigError(`unable to find target container ${name}`);
  return target.id;
}

/**
 * Derives a container's earlier starts from its log files (`0.log`, `1.log`). The runtime loses its state in a reboot
 * or `skiff down`, and a new instance must not write to an old log.
 */
async function attemptsInLogs(directory: string): Promise<number> {
  let attempts = 0;
  for (const name of await readdir(directory).catch(() => [])) {
    const number = /^(\d+)\.log/.exec(name)?.[1];
    if (number !== undefined) attempts = Math.max(attempts, Number(number) + 1);
  }
  return attempts;
}
