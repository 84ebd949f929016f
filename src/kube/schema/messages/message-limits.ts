import { ownText } from '../../../lib/own-text.ts';

/** Limits on errors and warnings, so that a response is never much larger or more expensive than its request. */

/** Maximum number of warnings, unknown fields or conflicts in one response. */
export const MAX_REPORTED = 100;
/** Maximum characters of one value in a message. */
export const MAX_SHOWN_VALUE = 8 * 1024;
/** Maximum characters of a whole message. */
export const MAX_MESSAGE = 256 * 1024;

export const TRUNCATED = '...(truncated)';

export const truncate = (text: string, max: number): string =>
  text.length <= max ? text : ownText(text.slice(0, max).toWellFormed() + TRUNCATED);
