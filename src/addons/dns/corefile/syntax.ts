// The syntax of CoreDNS's configuration: https://coredns.io/manual/configuration/

import { messageOf } from '../../../lib/errors/message-of.ts';
import type { RuleBudget } from '../rules/rule-budget.ts';

/** A line, and the lines in the braces that follow it. */
export interface Directive {
  readonly line: number;
  readonly words: readonly string[];
  readonly body?: readonly Directive[];
}

export interface Syntax {
  /** As far as they could be read. */
  readonly directives: readonly Directive[];
  readonly error?: { readonly line: number; readonly message: string };
}

interface Open {
  readonly line: number;
  readonly words: string[];
  body?: Open[];
}

const TOKEN = /\n|#[^\n]*|"((?:[^"\\]|\\.)*)("?)|[^\s#]+/gs;
const MAX_NESTING = 3;

export function parseSyntax(text: string, budget: RuleBudget): Syntax {
  const directives: Open[] = [];
  const parents: Open[] = [];
  let current: Open | undefined;
  let line = 1;
  const failure = (message: string, at = line): Syntax => ({ directives, error: { line: at, message } });
  for (const [token, quoted, closingQuote] of text.replace(/\r\n?/g, '\n').matchAll(TOKEN)) {
    const siblings = parents.at(-1)?.body ?? directives;
    if (token === '\n') {
      line++;
      // A list of zones goes on after a comma.
      if (parents.length > 0 || !current?.words.at(-1)?.endsWith(',')) current = undefined;
    } else if (token === '{') {
      const owner = siblings.at(-1);
      if (!owner || owner.body || parents.length >= MAX_NESTING) return failure('unexpected "{"');
      owner.body = [];
      parents.push(owner);
      current = undefined;
    } else if (token === '}') {
      if (!parents.pop()) return failure('unexpected "}"');
      current = undefined;
    } else if (!token.startsWith('#')) {
      if (closingQuote === '') return failure('the quotation mark is not closed');
      try {
        budget.charge('words');
      } catch (error) {
        return failure(messageOf(error));
      }
      if (!current) {
        current = { line, words: [] };
        siblings.push(current);
      }
      const isGlued = quoted === undefined && /^[^{}]+\{$/.test(token);
      current.words.push(quoted?.replaceAll('\\"', '"') ?? (isGlued ? token.slice(0, -1) : token));
      if (isGlued) return failure('"{" needs a space before it');
      line += token.split('\n').length - 1;
    }
  }
  const unclosed = parents.at(-1);
  return unclosed ? failure('its "{" is not closed', unclosed.line) : { directives };
}
