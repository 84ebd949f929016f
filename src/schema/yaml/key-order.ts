/** An object's entries in natural order, as in Kubernetes' YAML output: punctuation, numbers by value, then letters. */
export function sortedEntries(object: object): [string, unknown][] {
  return Object.entries(object)
    .map((entry) => ({ entry, order: collationKey(entry[0]) }))
    .sort((a, b) => (a.order < b.order ? -1 : 1))
    .map(({ entry }) => entry);
}

const sortable = (length: number): string => String(length).padStart(8, '0');

/** Letters stay; the rest gets a prefix that sorts before them. A number sorts by length, digits, then leading zeros. */
function collationKey(key: string): string {
  return key.replace(/(\d+)|\P{L}/gu, (match, number?: string) => {
    if (number === undefined) return `0${match}`;
    const digits = number.replace(/^0+/, '');
    return `1${sortable(digits.length)}${digits}${sortable(number.length)}`;
  });
}
