import { jsonParse } from './json-parse.ts';

/** V8 copies shorter substrings, and makes longer ones views. */
const MIN_VIEW_LENGTH = 13;

/** A copy for text that is kept. A substring, or a string built from one, keeps all of its source alive. */
export const ownText = (text: string): string =>
  text.length < MIN_VIEW_LENGTH ? text : jsonParse(JSON.stringify(text));
