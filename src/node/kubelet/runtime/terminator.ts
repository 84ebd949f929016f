import { controlOf } from '../../../kube/api/contracts/container-control.ts';
import { signalNumber } from '../../../kube/api/contracts/container-options.ts';
import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import { type AnyContainer, isSidecar } from '../../../kube/api/helpers/pod-containers.ts';
import type { ClusterVersion } from '../../../kube/client/cluster-version.ts';
import type { EventRecorder } from '../../../kube/client/recorder.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import { untilAborted } from '../../../lib/async/until-aborted.ts';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { type CriClient, ignoreNotFound, isCriNotFound } from '../../container-runtime/cri/client.ts';
import type { ContainerToKill } from '../container/actions.ts';
import { containerReference, containerSpec, podUid } from '../container/pod.ts';
import type { RuntimeContainer, RuntimePod } from '../container/state.ts';
import { MINIMUM_GRACE } from '../container/termination.ts';
import { hookEvent, runHook } from './hooks.ts';
import { stopSignalOf, stopWithRecordedSignal } from './stop-signal.ts';

export interface TerminatorOptions {
  readonly cri: Pick<CriClient, 'execSync' | 'signalContainer' | 'stopContainer' | 'stopPodSandbox'>;
  readonly recorder: Pick<EventRecorder, 'event'>;
  readonly clock: Clock;
  readonly version?: ClusterVersion;
  readonly hostIPs: () => readonly string[];
}

/** Stops containers and sandboxes. https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle/#pod-termination */
export class Terminator {
  readonly #options: TerminatorOptions;
  /**
   * Sandboxes that this process has stopped, by pod UID. CRI does not distinguish a stopped sandbox from a dead one.
   */
  readonly #stopped = new Map<string, Set<string>>();
  /** The latest `runHooks` by pod UID, with the IDs of its containers. */
  readonly #earlyHooks = new Map<string, { readonly ids: ReadonlySet<string>; readonly ended: Promise<void> }>();

  constructor(options: TerminatorOptions) {
    this.#options = options;
  }

  /**
   * Runs the preStop hook, waits for `turn`, and sends the stop signal, all within one grace period; then SIGKILL.
   * `override` (seconds) replaces the grace period of the pod, or of the probe that failed.
   */
  async kill(
    pod: Pod,
    kill: Pick<ContainerToKill, 'id' | 'message' | 'reason'> & { readonly container: AnyContainer | undefined },
    podIPs: readonly string[],
    override?: number,
    turn?: Promise<unknown>,
  ): Promise<void> {
    const { clock, cri, recorder } = this.#options;
    const { container, id } = kill;
    const name = container?.name ?? '';
    const subject = containerReference(pod, name);
    recorder.event(subject, 'Normal', 'Killing', kill.message || `Stopping container ${name}`);
    const grace = override ?? graceSeconds(pod, container, kill.reason);
    const started = clock.now();
    const prepare = async (signal: AbortSignal) => {
      if (!this.#earlyHooks.get(podUid(pod))?.ids.has(id)) await this.#preStop(pod, container, id, podIPs, signal);
      await turn;
    };
    if (grace > 0) await this.#within(grace, prepare);
    const left = grace - Math.max(0, Math.floor((clock.now() - started) / 1000));
    const seconds = override === 0 ? 0 : Math.max(left, MINIMUM_GRACE);
    const isSignalled = seconds > 0 && container && (await this.#sendStopSignal(pod, container, id, seconds));
    await cri.stopContainer(id, isSignalled ? 0 : seconds).catch(ignoreNotFound);
  }

  /** Runs the pod's preStop hooks for at most `seconds`. A later kill does not repeat them. */
  async runHooks(pod: Pod, runtime: RuntimePod, seconds: number): Promise<void> {
    const running = runtime.containers.filter(mayRun);
    const earlier = this.#earlyHooks.get(podUid(pod));
    const podIPs = this.#podIPs(pod, runtime);
    const run = ({ id, name }: RuntimeContainer, signal: AbortSignal) =>
      earlier?.ids.has(id) ? earlier.ended : this.#preStop(pod, containerSpec(pod, name), id, podIPs, signal);
    const ended = this.#within(seconds, (signal) => Promise.all(running.map((one) => run(one, signal))));
    this.#earlyHooks.set(podUid(pod), { ids: new Set(running.map(({ id }) => id)), ended });
    await ended;
  }

  async #preStop(
    pod: Pod,
    container: AnyContainer | undefined,
    containerId: string,
    [podIP = '']: readonly string[],
    signal: AbortSignal,
  ): Promise<void> {
    const { clock, cri, recorder, version } = this.#options;
    if (!container?.lifecycle?.preStop || controlOf(pod, container.name)?.preStopDone === containerId) return;
    const context = { cri, clock, pod, container, containerId, podIP, signal, version };
    const hook = container.lifecycle.preStop;
    await untilAborted(runHook(hook, context), signal).catch((error: unknown) => {
      // A sleep may be meant to take the whole grace period.
      if (hook.sleep) return;
      recorder.event(
        containerReference(pod, container.name),
        'Warning',
        'FailedPreStopHook',
        hookEvent('PreStopHook', error),
      );
    });
  }

  async #within(seconds: number, work: (signal: AbortSignal) => Promise<unknown>): Promise<void> {
    const over = new AbortController();
    await Promise.race([work(over.signal), this.#options.clock.sleep(seconds * 1000, over.signal)]);
    over.abort();
  }

  #podIPs(pod: Pod, runtime: RuntimePod): readonly string[] {
    return pod.spec.hostNetwork ? this.#options.hostIPs() : (runtime.sandboxes[0]?.ips ?? []);
  }

  /** Sends the pod's own stop signal, and waits for the exit. False if the image's signal must do. */
  async #sendStopSignal(pod: Pod, container: AnyContainer, id: string, seconds: number): Promise<boolean> {
    const { cri, recorder } = this.#options;
    const signal = signalNumber(stopSignalOf(pod, container) ?? '');
    if (signal === undefined) return false;
    try {
      await cri.signalContainer(id, signal, seconds);
      return true;
    } catch (error) {
      if (!isCriNotFound(error))
        recorder.event(containerReference(pod, container.name), 'Warning', 'FailedStopSignal', messageOf(error));
      return false;
    }
  }

  /** Stops every running container within the pod's grace period, sidecars last and in reverse order, then the sandboxes. */
  async killPod(pod: Pod, runtime: RuntimePod, override?: number): Promise<void> {
    const podIPs = this.#podIPs(pod, runtime);
    const running = runtime.containers.filter(mayRun);
    const sidecars = (pod.spec.initContainers ?? [])
      .filter(isSidecar)
      .map((c) => c.name)
      .reverse();
    // Kubernetes gives preStop hooks a second also in a pod without a grace period.
    const grace = override ?? (graceSeconds(pod, undefined, '') === 0 ? 1 : undefined);
    const end = ({ id, name }: RuntimeContainer, turn?: Promise<unknown>) =>
      this.kill(pod, { container: containerSpec(pod, name), id, message: '', reason: '' }, podIPs, grace, turn);
    // A debugging shell ignores SIGTERM, and must not use up the sidecars' grace period.
    const isEphemeral = ({ name }: RuntimeContainer) => pod.spec.ephemeralContainers?.some((c) => c.name === name);
    const ephemeral = running.filter(isEphemeral).map((c) => end(c));
    const kills = running.filter((c) => !sidecars.includes(c.name) && !isEphemeral(c)).map((c) => end(c));
    for (const sidecar of sidecars.flatMap((name) => running.filter((c) => c.name === name)))
      kills.push(end(sidecar, Promise.allSettled(kills)));
    await Promise.all([...ephemeral, ...kills]);
    for (const { id } of runtime.sandboxes) await this.stopSandbox(runtime.uid, id);
  }

  /** Shortens the grace period of a pod that is already stopping. */
  async shortenGracePeriod(runtime: RuntimePod, grace: number): Promise<void> {
    const running = runtime.containers.filter((c) => c.state === 'running');
    await Promise.all(running.map((c) => stopWithRecordedSignal(this.#options.cri, c, grace)));
  }

  /** A sandbox that died (a crash, a reboot) holds its IP address until it is stopped through CRI. */
  async releaseDeadSandboxes({ uid, sandboxes, containers }: RuntimePod): Promise<void> {
    for (const { id, ready } of sandboxes)
      if (!ready && !containers.some((c) => c.sandboxId === id && mayRun(c))) await this.stopSandbox(uid, id);
  }

  forget(uid: string): void {
    this.#stopped.delete(uid);
    this.#earlyHooks.delete(uid);
  }

  /** Each call to the runtime runs the CNI plugins again, so a sandbox is stopped only once. */
  async stopSandbox(uid: string, id: string): Promise<void> {
    const stopped = getOrCreate(this.#stopped, uid, () => new Set<string>());
    if (!stopped.has(id)) await this.#options.cri.stopPodSandbox(id).catch(ignoreNotFound);
    stopped.add(id);
  }
}

const mayRun = ({ state }: RuntimeContainer): boolean => state === 'running' || state === 'unknown';

/** Seconds between the stop signal and the kill. */
function graceSeconds(pod: Pod, container: AnyContainer | undefined, reason: ContainerToKill['reason']): number {
  const { deletionGracePeriodSeconds } = pod.metadata;
  if (deletionGracePeriodSeconds !== undefined) return deletionGracePeriodSeconds;
  const ofProbe =
    reason === 'LivenessProbe'
      ? container?.livenessProbe?.terminationGracePeriodSeconds
      : reason === 'StartupProbe'
        ? container?.startupProbe?.terminationGracePeriodSeconds
        : undefined;
  return ofProbe ?? pod.spec.terminationGracePeriodSeconds ?? MINIMUM_GRACE;
}
