import type { NodeClasses } from '../cache/node-index.ts';

/**
 * Combines partitions: two nodes are equivalent if they are in every one of `all`. With none, all nodes are equivalent.
 */
export function joinClasses(all: readonly NodeClasses[]): NodeClasses {
  const [only] = all;
  if (only && all.length === 1) return only;
  return {
    key: all.map(({ key }) => key).join(' '),
    of(node) {
      let text = '';
      for (const classes of all) text += `${classes.of(node)} `;
      return text;
    },
  };
}
