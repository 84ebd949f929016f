export interface Skip {
  readonly file: string;
  readonly title: string;
  /** The unmet needs of its file. */
  readonly reasons: readonly string[];
}

const NAMED_FILES = 3;

/** Each reason once, with some of the files that it concerns. A test that gave no reason is named. */
export function describeSkips(skips: readonly Skip[]): string[] {
  const byReason = Map.groupBy(skips, ({ reasons }) => reasons.join('; '));
  return [...byReason].flatMap(([reason, group]) => {
    const names = [...new Set(group.map(({ file, title }) => (reason ? `  ${file}` : `  ${file} > ${title}`)))];
    const more = reason ? names.splice(NAMED_FILES).length : 0;
    return [
      `skipped ${group.length}: ${reason || "this machine does not meet the test's own condition"}`,
      ...names,
      ...(more > 0 ? [`  and ${more} more`] : []),
    ];
  });
}
