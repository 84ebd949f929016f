import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import type { PodActions } from '../container/actions.ts';
import type { Retries } from './retries.ts';
import { type ReadySandbox, type SandboxRequest, setUpSandbox } from './set-up-sandbox.ts';
import { type StartRequest, startContainer } from './start-container.ts';
import type { WorkerContext } from './worker-context.ts';

type ContainerRequest = Omit<StartRequest, 'volumes' | 'previous'> & {
  readonly sandbox: ReadySandbox;
};

/** Starts one pod's sandbox and containers with backoff, and remembers why containers wait. */
export class PodStarter {
  /** By container name. */
  readonly waiting = new Map<string, { reason: string; message: string }>();
  readonly #context: WorkerContext;
  readonly #retries: Retries;

  constructor(context: WorkerContext, retries: Retries) {
    this.#context = context;
    this.#retries = retries;
  }

  /** Returns the milliseconds until the next attempt if the sandbox is not ready. */
  async sandbox(
    pod: Pod,
    { createSandbox, sandboxId, attempt }: PodActions,
    {
      onWaiting,
      ...request
    }: Pick<SandboxRequest, 'signal' | 'onLimits' | 'onRejected'> & { readonly onWaiting: () => void },
  ): Promise<ReadySandbox | number> {
    const why = pod.spec.hostNetwork ? undefined : this.#context.networkError();
    if (why) {
      // The backoff only paces these retries: the pod starts as soon as the network is ready.
      this.#context.recorder.event(pod, 'Warning', 'NetworkNotReady', `network is not ready: ${why}`);
      return this.#retries.backOff('network');
    }
    const wait = Math.max(this.#retries.remaining('set-up'), createSandbox ? this.#retries.remaining('sandbox') : 0);
    if (wait > 0) return wait;
    const sandbox = await setUpSandbox(this.#context, {
      pod,
      id: sandboxId,
      attempt,
      ...request,
      onWaiting: (reason, message) => {
        for (const { name } of pod.spec.containers) this.waiting.set(name, { reason, message });
        onWaiting();
      },
    });
    if (!sandbox) return this.#retries.backOff('set-up');
    if (createSandbox) {
      this.waiting.clear();
      // A sandbox that dies at once must not be recreated in a hot loop.
      this.#retries.backOff('sandbox');
    }
    return sandbox;
  }

  /** Returns the milliseconds until the next attempt if the container did not start. */
  async container(request: ContainerRequest): Promise<number | undefined> {
    const { name } = request.container;
    const operation = `start ${name}`;
    const wait = this.#retries.remaining(operation);
    if (wait > 0) return wait;
    const { volumes } = request.sandbox;
    const waiting = await startContainer(this.#context, { ...request, volumes, previous: this.waiting.get(name) });
    if (!waiting) {
      this.waiting.delete(name);
      this.#retries.reset(operation);
      return undefined;
    }
    const { reason, message, retryAfter } = waiting;
    this.waiting.set(name, { reason, message });
    return retryAfter ?? this.#retries.backOff(operation);
  }
}
