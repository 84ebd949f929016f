import { pathToFileURL } from 'node:url';
import type { Plugin } from 'rolldown';

/** A module named shell-scripts.ts reads the scripts beside it. In a bundle it is replaced with what it has read. */
export const inlineShellScripts: Plugin = {
  name: 'inline-shell-scripts',
  load: {
    filter: { id: /[\\/]shell-scripts\.ts$/ },
    handler: async (id) => ({ code: JSON.stringify(await import(pathToFileURL(id).href)), moduleType: 'json' }),
  },
};
