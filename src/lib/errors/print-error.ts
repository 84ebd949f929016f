import { isError } from './is-error.ts';
import { messageOf } from './message-of.ts';

/** Prints the error of a command, and with SKIFF_DEBUG its stack trace. */
export function printError(error: unknown, prefix = 'skiff'): void {
  console.error(`${prefix}: ${messageOf(error)}`);
  if (process.env.SKIFF_DEBUG && isError(error)) console.error(error.stack);
}
