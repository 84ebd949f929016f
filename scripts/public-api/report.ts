/** Maps the name of an export, member, command or flag to its type or shape, which may be empty. */
export type Entries = ReadonlyMap<string, string>;

const HEADER =
  '# The public API. `npm run generate` adds and updates lines, and refuses to remove one: see CONTRIBUTING.md.\n';

export const formatReport = (entries: Entries): string =>
  HEADER +
  [...entries]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, shape]) => (shape ? `${name}: ${shape}\n` : `${name}\n`))
    .join('');

/** The names in the checked-in `report` that no longer exist. */
export const removedFrom = (report: string, entries: Entries): string[] =>
  report
    .split(/\r?\n/)
    .filter((line) => line !== '' && !line.startsWith('#'))
    .map((line) => line.replace(/: .*/, ''))
    .filter((name) => !entries.has(name));
