import type { TaskProgress } from '../api/batch.ts';
import type { Task } from '../core/quorum.ts';

const MAX_LISTED = 20;
const MAX_EXAMINED = 1000;
const MAX_REMAINING_SECONDS = 365 * 86_400;

type Reported = Omit<TaskProgress, 'input' | 'account'>;

/** What hosts last said about running tasks. It is not journalled, because they repeat it. */
export class Progress {
  readonly #byTask = new WeakMap<Task, Reported>();

  /** `text` is what the wrapper read from the program's progress file. */
  setFraction(task: Task, text: string): void {
    const fraction = Number.parseFloat(text);
    const { remainingSeconds } = this.#byTask.get(task) ?? {};
    this.#byTask.set(task, {
      ...(remainingSeconds !== undefined && { remainingSeconds }),
      ...(fraction >= 0 && fraction <= 1
        ? { percent: Math.floor(fraction * 100 + 1e-9) }
        : { message: 'the progress file must end with a number from 0 to 1' }),
    });
  }

  setRemaining(task: Task, seconds: number): void {
    const remainingSeconds = Math.ceil(Math.min(seconds, MAX_REMAINING_SECONDS));
    this.#byTask.set(task, { ...this.#byTask.get(task), remainingSeconds });
  }

  /** The first of `running` about which something is known. */
  list(running: Iterable<Task>, inputName: (unit: number) => string): TaskProgress[] {
    const tasks: TaskProgress[] = [];
    let examined = 0;
    for (const task of running) {
      const reported = this.#byTask.get(task);
      if (reported) tasks.push({ input: inputName(task.unit), account: task.account, ...reported });
      if (tasks.length === MAX_LISTED || ++examined === MAX_EXAMINED) break;
    }
    return tasks;
  }
}
