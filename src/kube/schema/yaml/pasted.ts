// Mistakes in text that was copied from a web page, which a parser's message would not reveal.
import { lineOfPlainScalar } from './locate.ts';

export const NO_BREAK_SPACE = 'replace the no-break space (U+00A0) with a space';
export const CODE_FENCE = 'remove the Markdown code fence';

export interface PastingMistake {
  /** From 1. */
  readonly line: number;
  readonly remedy: string;
}

/** As indentation, or after a dash or a key. */
const AS_SYNTAX = /^[ -]*(?:\u00a0|(?:[\w./-]+|"[^"]*"):\u00a0)/;

/** The likely cause of a syntax error, which a parser may notice a line late. */
export function causeOfError(text: string, errorLine: number): PastingMistake | undefined {
  const lines = text.split(/\r\n?|\n/);
  const fence = lines.findIndex((line, i) => /^(```|~~~)/.test(i === errorLine - 1 ? line.trimStart() : line));
  if (fence >= 0) return { line: fence + 1, remedy: CODE_FENCE };
  const comment = [1, errorLine - 1, errorLine].find((line) => /^\s*\/[/*]/.test(lines[line - 1] ?? ''));
  if (comment !== undefined) return { line: comment, remedy: 'start a comment with "#", not "//" or "/*"' };
  const near = [errorLine - 1, errorLine].find((line) => AS_SYNTAX.test(lines[line - 1] ?? ''));
  return near === undefined ? misreadSpace(text) : { line: near, remedy: NO_BREAK_SPACE };
}

/** Valid YAML in which a no-break space has become part of a key, or has turned a key and its value into a string. */
export function misreadSpace(text: string): PastingMistake | undefined {
  if (!text.includes('\u00a0')) return undefined;
  const line = lineOfPlainScalar(text, (source, startsLine) => startsLine && AS_SYNTAX.test(source));
  return line === undefined ? undefined : { line, remedy: NO_BREAK_SPACE };
}
