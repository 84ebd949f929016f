import type { MethodDefinition } from '@grpc/grpc-js';
import { type Client, type ClientReadableStream, Metadata } from '@grpc/grpc-js';
import type { Tracer } from '../../../kube/component-base/tracing/tracer.ts';
import { jsonParse } from '../../../lib/json-parse.ts';
import { loadProto, type Methods } from '../../../lib/proto.ts';
import { callUnary, containerdNamespace, openChannel } from '../util/grpc.ts';
import { RpcError } from '../util/rpc-error.ts';
import { traceRpc } from '../util/trace-rpc.ts';
import {
  containerdContainersProto,
  containerdEventsProto,
  containerdSnapshotsProto,
  containerdTasksProto,
  criProto,
} from './schema.ts';
import type {
  AuthConfig,
  Container,
  ContainerConfig,
  ContainerState,
  ContainerStats,
  ContainerStatus,
  ExecResult,
  FilesystemUsage,
  Image,
  LinuxContainerResources,
  PodSandbox,
  PodSandboxConfig,
  PodSandboxStatus,
  ReportedFeatures,
  RuntimeCondition,
  SnapshotMount,
} from './types.ts';

export const isCriNotFound = (error: unknown): boolean => error instanceof RpcError && error.code === 'NotFound';

export function ignoreNotFound(error: unknown): void {
  if (!isCriNotFound(error)) throw error;
}

export interface LabelFilter {
  readonly id?: string;
  readonly labelSelector?: Readonly<Record<string, string>>;
}

/** Ordinary calls take at most this long (kubelet's --runtime-request-timeout). */
const CALL_TIMEOUT = 120_000;
/** The image manager aborts a pull that stands still much earlier. */
const PULL_TIMEOUT = 3_600_000;
/** 68 years. Much longer ones overflow Go's time.Duration, and the runtime then kills at once. */
const MAX_GRACE_SECONDS = 2 ** 31 - 1;

interface VerboseSandbox {
  readonly pid?: number;
  /** containerd 2 has it also for a sandbox that has no spec yet. */
  readonly sandboxMetadata?: { readonly Metadata?: { readonly NetNSPath?: string } };
  readonly runtimeSpec?: { readonly linux?: { readonly namespaces?: readonly { type: string; path?: string }[] } };
}

function containerdService(name: string, service: string, proto: string): Methods {
  const packageName = `containerd.services.${name}.v1`;
  return loadProto(packageName, proto).service(`${packageName}.${service}`);
}

const tasks = () => containerdService('tasks', 'Tasks', containerdTasksProto);
const snapshots = () => containerdService('snapshots', 'Snapshots', containerdSnapshotsProto);

/** A gRPC client for a container runtime (CRI v1) on a UNIX socket. Connects lazily and reconnects. */
export class CriClient {
  readonly endpoint: string;
  /** Called after each call, with its duration. */
  onCall: ((method: string, ms: number, failed: boolean) => void) | undefined;
  /** If set, each CRI call gets a span, which the runtime can continue. */
  tracer: Tracer | undefined;
  readonly #channel: Client;
  #sandboxesInCreation = 0;
  /** The calls in progress, by the ID of their container or sandbox. */
  readonly #stops = new Map<string, Promise<unknown>>();
  readonly #runtime = loadProto('runtime.v1', criProto).service('runtime.v1.RuntimeService');
  readonly #image = loadProto('runtime.v1', criProto).service('runtime.v1.ImageService');

  /** `socket` is the path of the runtime's socket. */
  constructor(socket: string) {
    this.endpoint = socket;
    this.#channel = openChannel(socket);
  }

  close(): void {
    this.#channel.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  version(timeoutMs = 10_000): Promise<{ runtimeName: string; runtimeVersion: string; runtimeApiVersion: string }> {
    return this.#call(this.#runtime, 'Version', { version: 'v1' }, timeoutMs);
  }

  async status(timeoutMs = 10_000): Promise<readonly RuntimeCondition[]> {
    const answer = await this.#call<{ status: { conditions: RuntimeCondition[] } | null }>(
      this.#runtime,
      'Status',
      {},
      timeoutMs,
    );
    return answer.status?.conditions ?? [];
  }

  features(): Promise<ReportedFeatures> {
    return this.#call(this.#runtime, 'Status', {});
  }

  get isCreatingSandbox(): boolean {
    return this.#sandboxesInCreation > 0;
  }

  async runPodSandbox(config: PodSandboxConfig, runtimeHandler: string): Promise<string> {
    const request = { config, runtimeHandler };
    this.#sandboxesInCreation++;
    // CNI plugins run inside this call, so it gets twice the timeout, as in the kubelet.
    const answer = await this.#call<{ podSandboxId: string }>(
      this.#runtime,
      'RunPodSandbox',
      request,
      2 * CALL_TIMEOUT,
    ).finally(() => this.#sandboxesInCreation--);
    return answer.podSandboxId;
  }

  async stopPodSandbox(podSandboxId: string): Promise<void> {
    await this.#trackStop(podSandboxId, this.#call(this.#runtime, 'StopPodSandbox', { podSandboxId }));
  }

  async removePodSandbox(podSandboxId: string): Promise<void> {
    await this.#call(this.#runtime, 'RemovePodSandbox', { podSandboxId });
  }

  async podSandboxStatus(podSandboxId: string): Promise<PodSandboxStatus> {
    const answer = await this.#call<{ status: PodSandboxStatus | null }>(this.#runtime, 'PodSandboxStatus', {
      podSandboxId,
    });
    if (!answer.status) throw new RpcError('Unknown', `PodSandboxStatus of sandbox "${podSandboxId}" is empty`);
    return answer.status;
  }

  /** From the runtime's verbose status, which CRI does not specify. */
  async sandboxInfo(podSandboxId: string): Promise<{ readonly pid?: number; readonly netns?: string }> {
    const request = { podSandboxId, verbose: true };
    const { info } = await this.#call<{ info: Record<string, string> }>(this.#runtime, 'PodSandboxStatus', request);
    const { pid, runtimeSpec, sandboxMetadata }: VerboseSandbox = jsonParse(info.info ?? '{}');
    const inSpec = runtimeSpec?.linux?.namespaces?.find(({ type }) => type === 'network')?.path;
    return { pid, netns: inSpec || sandboxMetadata?.Metadata?.NetNSPath || undefined };
  }

  /** Changes the OCI spec (JSON) of a created container. containerd reads it at the start, and for each exec. */
  async editSpec(id: string, edit: (spec: string) => string): Promise<void> {
    type Answer = { container: { spec: { typeUrl: string; value: Buffer } } };
    const service = containerdService('containers', 'Containers', containerdContainersProto);
    const { spec } = (await this.#containerd<Answer>('Get', { id }, service)).container;
    const container = { id, spec: { ...spec, value: Buffer.from(edit(spec.value.toString())) } };
    await this.#containerd('Update', { container, updateMask: { paths: ['spec'] } }, service);
  }

  /** Signals a container's first process, and waits up to `seconds` for its exit. */
  async signalContainer(containerId: string, signal: number, seconds: number): Promise<void> {
    const service = tasks();
    await this.#containerd('Kill', { containerId, signal }, service);
    const timeoutMs = Math.min(seconds, MAX_GRACE_SECONDS) * 1000;
    await this.#containerd('Wait', { containerId }, service, timeoutMs).catch((error: unknown) => {
      if (!(error instanceof RpcError && error.code === 'DeadlineExceeded')) throw error;
    });
  }

  /** The IDs of the containers and sandboxes that have a task in containerd. */
  async listTasks(): Promise<string[]> {
    return (await this.#containerd<{ tasks: { id: string }[] }>('List', {}, tasks())).tasks.map(({ id }) => id);
  }

  async deleteTask(containerId: string): Promise<void> {
    await this.#containerd('Delete', { containerId }, tasks());
  }

  async listPodSandbox(filter: LabelFilter = {}): Promise<readonly PodSandbox[]> {
    const answer = await this.#call<{ items: PodSandbox[] }>(this.#runtime, 'ListPodSandbox', { filter });
    return answer.items;
  }

  async createContainer(
    podSandboxId: string,
    config: ContainerConfig,
    sandboxConfig: PodSandboxConfig,
  ): Promise<string> {
    const request = { podSandboxId, config, sandboxConfig };
    const answer = await this.#call<{ containerId: string }>(this.#runtime, 'CreateContainer', request);
    return answer.containerId;
  }

  async startContainer(containerId: string): Promise<void> {
    await this.#call(this.#runtime, 'StartContainer', { containerId });
  }

  /** Sends the stop signal, and SIGKILL after `timeoutSeconds`. Resolves when the container has exited. */
  async stopContainer(containerId: string, timeoutSeconds: number): Promise<void> {
    const timeout = Math.min(Math.ceil(timeoutSeconds), MAX_GRACE_SECONDS);
    const call = this.#call(this.#runtime, 'StopContainer', { containerId, timeout }, CALL_TIMEOUT + timeout * 1000);
    await this.#trackStop(containerId, call);
  }

  /** Resolves once this client's stop of a container or sandbox has ended in any way, and at once if there is none. */
  async untilStopEnds(id: string): Promise<void> {
    await this.#stops.get(id)?.catch(() => {});
  }

  async #trackStop(id: string, call: Promise<unknown>): Promise<void> {
    this.#stops.set(id, call);
    await call.finally(() => this.#stops.get(id) === call && this.#stops.delete(id));
  }

  async removeContainer(containerId: string): Promise<void> {
    await this.#call(this.#runtime, 'RemoveContainer', { containerId });
  }

  async listContainers(
    filter: LabelFilter & { readonly state?: { readonly state: ContainerState }; readonly podSandboxId?: string } = {},
  ): Promise<readonly Container[]> {
    const answer = await this.#call<{ containers: Container[] }>(this.#runtime, 'ListContainers', { filter });
    return answer.containers;
  }

  async containerStatus(containerId: string): Promise<ContainerStatus> {
    const answer = await this.#call<{ status: ContainerStatus | null }>(this.#runtime, 'ContainerStatus', {
      containerId,
    });
    if (!answer.status) throw new RpcError('Unknown', `ContainerStatus of container "${containerId}" is empty`);
    return answer.status;
  }

  async updateContainerResources(containerId: string, linux: LinuxContainerResources): Promise<void> {
    await this.#call(this.#runtime, 'UpdateContainerResources', { containerId, linux });
  }

  async reopenContainerLog(containerId: string): Promise<void> {
    await this.#call(this.#runtime, 'ReopenContainerLog', { containerId });
  }

  /** Runs a command in a container to its end. `timeoutSeconds` 0 is no limit. */
  execSync(containerId: string, cmd: readonly string[], timeoutSeconds: number): Promise<ExecResult> {
    const request = { containerId, cmd, timeout: Math.ceil(timeoutSeconds) };
    // The runtime kills the command in time; the call's own deadline is the backstop for a runtime that hangs.
    const timeoutMs = timeoutSeconds ? timeoutSeconds * 1000 + CALL_TIMEOUT : Number.POSITIVE_INFINITY;
    return this.#call(this.#runtime, 'ExecSync', request, timeoutMs);
  }

  /** Returns a single-use URL of the runtime's streaming server. */
  async exec(request: {
    readonly containerId: string;
    readonly cmd: readonly string[];
    readonly tty: boolean;
    readonly stdin: boolean;
    readonly stdout: boolean;
    readonly stderr: boolean;
  }): Promise<string> {
    return (await this.#call<{ url: string }>(this.#runtime, 'Exec', request)).url;
  }

  async attach(request: {
    readonly containerId: string;
    readonly tty: boolean;
    readonly stdin: boolean;
    readonly stdout: boolean;
    readonly stderr: boolean;
  }): Promise<string> {
    return (await this.#call<{ url: string }>(this.#runtime, 'Attach', request)).url;
  }

  async portForward(podSandboxId: string, port: readonly number[]): Promise<string> {
    return (await this.#call<{ url: string }>(this.#runtime, 'PortForward', { podSandboxId, port })).url;
  }

  async listContainerStats(): Promise<readonly ContainerStats[]> {
    return (await this.#call<{ stats: ContainerStats[] }>(this.#runtime, 'ListContainerStats', {})).stats;
  }

  async listImages(): Promise<readonly Image[]> {
    return (await this.#call<{ images: Image[] }>(this.#image, 'ListImages', {})).images;
  }

  /** undefined when the image is not on the node. */
  async imageStatus(image: string): Promise<Image | undefined> {
    const answer = await this.#call<{ image: Image | null }>(this.#image, 'ImageStatus', { image: { image } });
    return answer.image ?? undefined;
  }

  /** The chain ID of the image's layers ("sha256:..."). Rejects if the image is missing. */
  async imageChain(image: string): Promise<string> {
    const { chainID } = await this.#imageInfo(image);
    if (typeof chainID !== 'string')
      throw new RpcError('NotFound', `the runtime reported no layers for image "${image}"`);
    return chainID;
  }

  /** The image's OCI configuration. Rejects where there is no such image. */
  async imageConfiguration(image: string): Promise<unknown> {
    const { imageSpec } = await this.#imageInfo(image);
    if (!imageSpec) throw new RpcError('NotFound', `the runtime reported no configuration for image "${image}"`);
    return imageSpec;
  }

  async #imageInfo(image: string): Promise<{ readonly chainID?: unknown; readonly imageSpec?: unknown }> {
    const request = { image: { image }, verbose: true };
    const { info } = await this.#call<{ info: Record<string, string> }>(this.#image, 'ImageStatus', request);
    return jsonParse(info.info ?? '{}');
  }

  /** Creates a read-only view of snapshot `parent` under `key`, until it is removed, and returns its mounts. */
  async viewSnapshot(snapshotter: string, key: string, parent: string): Promise<readonly SnapshotMount[]> {
    // Without the label, containerd would garbage collect the snapshot at once.
    const labels = { 'containerd.io/gc.root': new Date().toISOString() };
    const asked = { snapshotter, key };
    try {
      return (await this.#containerd<{ mounts: SnapshotMount[] }>('View', { ...asked, parent, labels })).mounts;
    } catch (error) {
      if (!(error instanceof RpcError) || error.code !== 'AlreadyExists') throw error;
      return this.snapshotMounts(snapshotter, key);
    }
  }

  /** The key of a container's snapshot is its ID. */
  async snapshotMounts(snapshotter: string, key: string): Promise<readonly SnapshotMount[]> {
    return (await this.#containerd<{ mounts: SnapshotMount[] }>('Mounts', { snapshotter, key })).mounts;
  }

  async removeSnapshot(snapshotter: string, key: string): Promise<void> {
    await this.#containerd('Remove', { snapshotter, key }).catch((error: unknown) => {
      if (!isCriNotFound(error)) throw error;
    });
  }

  /** Returns the image reference ("sha256:..."). containerd adds what it downloads to `lease`. */
  async pullImage(
    image: string,
    auth: AuthConfig | undefined,
    sandboxConfig?: PodSandboxConfig,
    signal?: AbortSignal,
    lease?: string,
  ): Promise<string> {
    const request = { image: { image }, auth, sandboxConfig };
    const metadata = new Metadata();
    if (lease) metadata.set('containerd-lease', lease);
    return (await this.#call<{ imageRef: string }>(this.#image, 'PullImage', request, PULL_TIMEOUT, metadata, signal))
      .imageRef;
  }

  async removeImage(image: string): Promise<void> {
    await this.#call(this.#image, 'RemoveImage', { image: { image } });
  }

  async imageFsInfo(): Promise<readonly FilesystemUsage[]> {
    return (await this.#call<{ imageFilesystems: FilesystemUsage[] }>(this.#image, 'ImageFsInfo', {})).imageFilesystems;
  }

  /** containerd's own events; `ended` is called once. */
  subscribeEvents(
    filters: readonly string[],
    onEvent: (event: { namespace: string; topic: string; event: { value: Buffer } | null }) => void,
    ended: (error?: Error) => void,
  ): () => void {
    const method = containerdService('events', 'Events', containerdEventsProto).Subscribe as MethodDefinition<
      object,
      object
    >;
    const stream: ClientReadableStream<object> = this.#channel.makeServerStreamRequest(
      method.path,
      method.requestSerialize,
      method.responseDeserialize,
      { filters },
    );
    let done = false;
    const finish = (error?: Error) => {
      if (done) return;
      done = true;
      ended(error);
    };
    // The cast matches the decoded Envelope message.
    stream.on('data', (m) => onEvent(m as { namespace: string; topic: string; event: { value: Buffer } | null }));
    stream.on('error', finish);
    stream.on('end', () => finish());
    return () => stream.cancel();
  }

  /** Calls a service of containerd in the CRI plugin's namespace. */
  #containerd<R>(name: string, request: object, service = snapshots(), timeoutMs = CALL_TIMEOUT): Promise<R> {
    return this.#call(service, name, request, timeoutMs, containerdNamespace());
  }

  /** The types in cri/types.ts mirror the decoded responses. */
  #call<R>(
    service: Methods,
    name: string,
    request: object,
    timeoutMs = CALL_TIMEOUT,
    metadata = new Metadata(),
    signal?: AbortSignal,
  ): Promise<R> {
    const started = performance.now();
    const finished = (failed: boolean) => () => this.onCall?.(name, performance.now() - started, failed);
    const isCri = service === this.#runtime || service === this.#image;
    const send = () => callUnary<R>(this.#channel, service, name, request, timeoutMs, metadata, signal);
    const call = isCri && this.tracer ? traceRpc(this.tracer, service[name]?.path ?? name, metadata, send) : send();
    if (isCri) call.then(finished(false), finished(true));
    return call;
  }
}
