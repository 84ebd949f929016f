/** Prints a Markdown table; the first line is its head. */
export function printTable(lines: readonly (readonly string[])[]): void {
  const [head = [], ...body] = lines;
  const widths = head.map((_, i) => Math.max(...lines.map((line) => line[i]?.length ?? 0)));
  const format = (line: readonly string[]) => `| ${line.map((cell, i) => cell.padEnd(widths[i] ?? 0)).join(' | ')} |`;
  console.log([head, widths.map((width) => '-'.repeat(width)), ...body].map(format).join('\n'));
}

export const megabytes = (bytes: number): string => `${Math.round(bytes / 1024 / 1024).toLocaleString('en')} MB`;
export const rate = (n: number): string => `${n < 100 ? n.toFixed(1) : Math.round(n).toLocaleString('en')}/s`;

export const median = (values: readonly number[]): number =>
  values.toSorted((a, b) => a - b)[values.length >> 1] ?? Number.NaN;

/** The title, and the median, lowest and highest ratio. */
export const ratioRow = (title: string, ratios: readonly number[]): string[] => [
  title,
  ...[median(ratios), Math.min(...ratios), Math.max(...ratios)].map((ratio) => ratio.toFixed(3)),
];
