import { resolve } from 'node:path';
import { type Plugin, RolldownMagicString } from 'rolldown';
import { parseSync, Visitor } from 'rolldown/utils';

/** Passes each import() through import-queue.ts, which says why. */
export const queueImports: Plugin = {
  name: 'queue-imports',
  transform: {
    filter: { moduleType: ['ts'], code: 'import(' },
    handler(source, id) {
      const code = new RolldownMagicString(source);
      new Visitor({
        ImportExpression: ({ start, end }) => void code.appendLeft(start, '__inTurn(() => ').appendLeft(end, ')'),
      }).visit(parseSync(id, source).program);
      if (!code.hasChanged()) return undefined;
      code.append(`import { inTurn as __inTurn } from ${JSON.stringify(resolve('src/lib/async/import-queue.ts'))};`);
      return { code: code.toString(), map: code.generateMap({ hires: 'boundary' }).toString() };
    },
  },
};
