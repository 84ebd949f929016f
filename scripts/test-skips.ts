export interface Skip {
  readonly file: string;
  readonly title: string;
  /** The unmet needs of its file. */
  readonly reasons: readonly string[];
}

/** Each reason once, with the files that it concerns. A test that gave no reason is named. */
export function describeSkips(skips: readonly Skip[]): string[] {
  const byReason = Map.groupBy(skips, ({ reasons }) => reasons.join('; '));
  return [...byReason].flatMap(([reason, group]) => [
    `skipped ${group.length}: ${reason || "this machine does not meet the test's own condition"}`,
    ...new Set(group.map(({ file, title }) => (reason ? `  ${file}` : `  ${file} > ${title}`))),
  ]);
}
