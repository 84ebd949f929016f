import { setTimeout as sleep } from 'node:timers/promises';

/** Whether it becomes true within `ms`. */
export async function happens(condition: () => boolean | Promise<boolean>, ms = 2000): Promise<boolean> {
  const end = performance.now() + ms;
  while (!(await condition())) {
    if (performance.now() > end) return false;
    await sleep(100);
  }
  return true;
}

export const unique = (): string => `x${crypto.randomUUID().slice(0, 13)}`;

export const times = <T>(count: number, work: () => Promise<T>): Promise<T[]> =>
  Promise.all(Array.from({ length: count }, work));
