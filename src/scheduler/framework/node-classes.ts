import type { NodeClasses } from '../cache/node-index.ts';

/** Nodes are equivalent if they are under each of `all`. With none, all nodes are. */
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
