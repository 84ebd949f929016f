import type { Plugin } from 'rolldown';

/** A namespace import keeps every export, and these three of node:http load undici. Skiff uses the package ws. */
const omitted = new Set(['default', 'WebSocket', 'CloseEvent', 'MessageEvent']);

/**
 * An ES module's import of a Node built-in module evaluates all of its exports, including lazily loaded ones: an HTTP
 * client (30 ms), Web Crypto, text decoders (20 ms). This plugin loads only the exports that are used.
 */
export const lazyBuiltins: Plugin = {
  name: 'lazy-builtins',
  resolveId: {
    filter: { id: /^node:/ },
    handler: (id, _importer, { kind }) => (kind === 'import-statement' ? `\0${id}` : undefined),
  },
  load: {
    filter: { id: /^\0node:/ },
    handler(id) {
      const builtin = id.slice(1);
      const names = Object.keys(process.getBuiltinModule(builtin) ?? {}).filter((name) => !omitted.has(name));
      return [
        `const builtin = process.getBuiltinModule('${builtin}');`,
        'export default builtin;',
        'const get = (name) => builtin[name];',
        // The annotation lets the bundler drop unused exports.
        ...names.map((name) => `const _${name} = /* @__PURE__ */ get('${name}'); export { _${name} as ${name} };`),
      ].join('\n');
    },
  },
};
