// Runs the pods' commands around the backup of their volumes.
import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import { isError } from '../../../lib/errors/is-error.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { type Hooks, hooksOf, TIMEOUT_ANNOTATION } from './annotations.ts';

/** Resolves with the exit code. The output is not kept: it may have a team's secrets, and status is for all operators. */
export type Exec = (pod: Pod, container: string, command: readonly string[], timeoutMs: number) => Promise<number>;

/** One team's commands must not hold up the others' volumes without end. */
const NAMESPACE_BUDGET_MS = 3_600_000;

const titleOf = ({ metadata }: Pod) => `pod ${metadata.namespace}/${metadata.name}`;

/** A pod with several volumes gets each command once. */
export class PodHooks {
  readonly #exec: Exec;
  readonly #clock: Clock;
  readonly #warn: (text: string) => void;
  /** By UID: the pods whose first command has been started. */
  readonly #open = new Map<string, { pod: Pod; hooks: Hooks; before: Promise<void> }>();
  /** By namespace. */
  readonly #spentMs = new Map<string | undefined, number>();

  constructor(exec: Exec, warn: (text: string) => void, clock: Clock) {
    this.#clock = clock;
    this.#exec = exec;
    this.#warn = warn;
  }

  /** Rejects if a command failed: the volume must then not be saved as if it had been prepared. */
  async before(pods: readonly Pod[]): Promise<void> {
    for (const pod of pods) {
      const { uid = '' } = pod.metadata;
      try {
        const hooks = hooksOf(pod);
        const statuses = [...(pod.status?.containerStatuses ?? []), ...(pod.status?.initContainerStatuses ?? [])];
        const isRunning = statuses.some(({ name, state }) => name === hooks?.container && state?.running);
        if (!hooks) continue;
        if (!this.#open.has(uid) && (this.#spentMs.get(pod.metadata.namespace) ?? 0) >= NAMESPACE_BUDGET_MS)
          throw new Error('the backup commands of its namespace have already taken an hour on this node');
        if (!isRunning)
          this.#warn(`${titleOf(pod)}: its backup commands were skipped, since ${hooks.container} is not running`);
        else if (!this.#open.has(uid)) this.#open.set(uid, { pod, hooks, before: this.#run(pod, hooks, 'before') });
        await this.#open.get(uid)?.before;
      } catch (error) {
        throw new Error(`${titleOf(pod)}: ${messageOf(error)}`);
      }
    }
  }

  /** It also runs after a failure, which may have left a lock. */
  async after(): Promise<void> {
    for (const [uid, { pod, hooks }] of this.#open) {
      this.#open.delete(uid);
      await this.#run(pod, hooks, 'after').catch((error: unknown) =>
        this.#warn(`${titleOf(pod)}: ${messageOf(error)}`),
      );
    }
  }

  async #run(pod: Pod, hooks: Hooks, when: 'before' | 'after'): Promise<void> {
    const command = hooks[when];
    if (!command) return;
    const [{ namespace }, started] = [pod.metadata, this.#clock.now()];
    const failure = await this.#exec(pod, hooks.container, command, hooks.timeoutMs).then(
      (code) => code !== 0 && `exited with code ${code}`,
      (error: unknown) =>
        isError(error) && error.name === 'TimeoutError'
          ? `did not end in time; raise the pod's annotation ${TIMEOUT_ANNOTATION}`
          : `failed: ${messageOf(error)}`,
    );
    this.#spentMs.set(namespace, (this.#spentMs.get(namespace) ?? 0) + this.#clock.now() - started);
    if (failure) throw new Error(`its command skiff.dev/backup-${when} ${failure}`);
  }
}
