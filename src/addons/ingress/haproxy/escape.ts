/** The only ways in which tenants' text enters HAProxy's configuration and runtime API. */
import { hash } from 'node:crypto';
import { quoteRegex } from '../model/regex.ts';

const hex = (text: string): string => Buffer.from(text).toString('hex');

/** Escapes any text as one configuration token. The text must not be empty or contain NUL. */
export const word = (text: string): string => text.replace(/[^\w./:=-]+/g, (run) => hex(run).replace(/../g, '\\x$&'));

/** An argument of a sample fetch, which HAProxy unquotes a second time. For HTTP tokens. */
export const argument = (token: string): string => word(token.replaceAll("'", "\\'"));

/** Literal text within a log-format string. */
export const literal = (text: string): string => (text === '' ? '' : `%[bin(${hex(text)})]`);

/** A log-format string that is only literal text. */
export const literalWord = (text: string): string => literal(text) || '%[str()]';

/** The rest of an ACL that compares with the text. */
export const equalTo = (text: string): string => (text === '' ? '-m len 0' : `-m bin ${hex(text)}`);

/** A pattern for the whole text. The limit stops runaway backtracking, which would stall other routes. */
export const wholeRegex = (pattern: string): string => word(`(*LIMIT_MATCH=100000)^(?:${pattern})$`);

/**
 * Matches text that the pattern definitely does not match. At the backtracking limit it fails, so its negation holds.
 */
export const otherThanRegex = (pattern: string): string => word(`(*LIMIT_MATCH=100000)^(?!(?:${pattern})$)`);

/** Matches a header's name, also with underscores, which CGI-style backends do not tell from dashes. */
export const headerNameRegex = (names: readonly string[]): string =>
  word(`(?i)^(?:${names.map((name) => quoteRegex(name).replace(/[-_]/g, '[-_]')).join('|')})$`);

/** One word of a runtime API command. */
export const commandWord = (text: string): string => text.replace(/[\\;<]/g, '\\$&');

/** A name derived from content. It is long enough that a tenant cannot construct a collision. */
export const digest = (text: string): string => hash('sha256', text).slice(0, 24);
