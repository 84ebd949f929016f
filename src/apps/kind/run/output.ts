/** As in kind, results go to standard output and everything else to standard error. */
export interface Output {
  result(line: string): void;
  /** Also with --quiet. */
  alert(line: string): void;
  /** Dropped with --quiet. */
  info(line: string): void;
  /** Only with --verbosity. */
  detail(line: string): void;
}

export const warn = (output: Output, text: string): void => output.info(` • WARNING: ${text}`);

/** As Go's %q prints a list. */
export const quotedList = (items: readonly string[]): string => `[${items.map((item) => `"${item}"`).join(' ')}]`;
