import { isError } from './is-error.ts';

/** Whether a system call failed with one of these codes ("ENOENT"). */
export const isErrno = (error: unknown, ...codes: readonly string[]): boolean =>
  isError(error) && 'code' in error && codes.includes(String(error.code));

/** For `.catch()`: turns these codes into `undefined` and rethrows anything else. */
export const ignoreErrno =
  (...codes: readonly string[]) =>
  (error: unknown): undefined => {
    if (!isErrno(error, ...codes)) throw error;
  };

/** The result of `action`, or undefined if it fails with one of these error codes. */
export function unlessErrno<T>(codes: readonly string[], action: () => T): T | undefined {
  try {
    return action();
  } catch (error) {
    if (isErrno(error, ...codes)) return undefined;
    throw error;
  }
}
