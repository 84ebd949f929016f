import { compileRegExp } from '../../../cel/regexp.ts';
import { CelError } from '../../../cel/values.ts';

const MAX_LENGTH = 1024;

const whole = (pattern: string) => compileRegExp(`^(?:${pattern})$`);

/** Only RE2 syntax is accepted: it has no verbs, callouts or recursion that would steer the proxy's PCRE2. */
export function regexProblem(pattern: string): string | undefined {
  if (pattern.length > MAX_LENGTH) return `a regular expression is longer than ${MAX_LENGTH} characters`;
  if (pattern.includes('\0')) return 'a regular expression contains a NUL character';
  // Both forms, so that the pattern neither closes nor swallows the group that anchors it.
  const error = [compileRegExp(pattern), whole(pattern)].find((result) => result instanceof CelError);
  return error && `${JSON.stringify(pattern)} is not an RE2 regular expression: ${error.message}`;
}

export function matchesRegex(pattern: string, text: string): boolean {
  const compiled = whole(pattern);
  return !(compiled instanceof CelError) && compiled.test(text);
}

export const quoteRegex = (text: string): string => text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&');
