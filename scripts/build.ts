// Bundles the command and the libraries into dist. Run with: npm run build
import { chmodSync, cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire, isBuiltin } from 'node:module';
import { basename } from 'node:path';
import { type BuildOptions, build, type OnLoadResult, type Plugin, transform } from 'esbuild';
import { getOrCreate } from '../src/lib/collections/get-or-create.ts';
import { buildDashboard } from './build-dashboard.ts';
import { commitOf } from './commit.ts';
import { narrowEntryFiles } from './entry-files.ts';
import { inlineShellScripts } from './inline-shell-scripts.ts';
import { thirdPartyNotices } from './licenses.ts';
import { nodeVersionGuard } from './node-version-guard.ts';
import { onDemandChunks } from './on-demand-chunks.ts';

const require = createRequire(import.meta.url);

/** A namespace import keeps every export, and these three of node:http load undici. Skiff uses the package ws. */
const omitted = new Set(['default', 'WebSocket', 'CloseEvent', 'MessageEvent']);

/**
 * Importing a Node built-in module evaluates all of its exports, including lazily loaded ones: an HTTP client (30 ms),
 * Web Crypto, text decoders (20 ms). This plugin loads only the exports that are used.
 */
const lazyBuiltins: Plugin = {
  name: 'lazy-builtins',
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^(node:)?[a-z_/]+$/ }, ({ kind, path }) =>
      kind === 'import-statement' && isBuiltin(path) ? { path, namespace: 'lazy-builtins' } : undefined,
    );
    onLoad({ filter: /.*/, namespace: 'lazy-builtins' }, ({ path }) => {
      const names = Object.keys(require(path)).filter((name) => /^[A-Za-z]\w*$/.test(name) && !omitted.has(name));
      // The PURE annotation lets the bundler drop unused exports.
      const exported = names.map(
        (name, i) => `const x${i} = /* @__PURE__ */ get(${JSON.stringify(name)}); export { x${i} as ${name} };`,
      );
      const all = `const all = process.getBuiltinModule(${JSON.stringify(path)}); const get = (name) => all[name]; export default all;`;
      return { contents: [all, ...exported].join('\n'), loader: 'js' };
    });
  },
};

/** Replaces each add-on's cli.ts with an empty one. Only the `skiff` command uses `Addon.cli`. */
const withoutAddonCli: Plugin = {
  name: 'without-addon-cli',
  setup({ onLoad }) {
    onLoad({ filter: /[\\/]src[\\/]addons[\\/][^\\/]+[\\/]cli\.ts$/ }, () => ({
      contents: 'export const cli = undefined;',
    }));
  },
};

const shortened = new Map<string, Promise<OnLoadResult>>();

async function shorten(path: string): Promise<OnLoadResult> {
  const own = path.endsWith('.ts') ? ({ loader: 'ts', sourcemap: 'inline', sourcefile: basename(path) } as const) : {};
  return { contents: (await transform(readFileSync(path), { minifyIdentifiers: true, ...own })).code };
}

/** For the code that several bundles repeat. Methods and top-level functions and classes keep their names, for stack traces. */
const shortenLocalNames: Plugin = {
  name: 'shorten-local-names',
  setup: (bundler) =>
    bundler.onLoad({ filter: /node_modules.*\.[cm]?js$|[\\/]src[\\/]control-plane[\\/].*\.ts$/ }, ({ path }) =>
      // narrowEntryFiles loads the entry files.
      path.endsWith('exports.ts') ? undefined : getOrCreate(shortened, path, shorten),
    ),
};

const common = {
  bundle: true,
  platform: 'node',
  target: 'node22',
  // Their native parts stay where npm put them.
  external: ['lmdb', 'koffi'],
  // For a checkout; the package leaves the maps out.
  sourcemap: 'linked',
  minifySyntax: true,
  define: { SKIFF_COMMIT: JSON.stringify(commitOf('.')) },
  // Licences are collected in THIRD-PARTY-NOTICES.txt.
  legalComments: 'none',
  metafile: true,
  logLevel: 'warning',
} satisfies BuildOptions;

// One script per process, since V8 caches code by script (src/apps/cli/code-cache.ts). Dynamic imports still run on demand.
const script = {
  ...common,
  outdir: 'dist',
  format: 'cjs',
  // Every process keeps the text in memory. Top-level names stay, for stack traces.
  minifyWhitespace: true,
  lineLimit: 500,
  supported: { 'dynamic-import': false },
  define: { ...common.define, 'import.meta.url': '__url' },
  banner: { js: '(function (require, __url) { "use strict"; const module = {};' },
  footer: { js: 'return module.exports; })' },
} satisfies BuildOptions;
/** Shared by the bundles. Each is a file in dist/node_modules, so that an install need not fetch its package. */
const onDemand = ['@grpc/grpc-js', 'protobufjs', 'ws', 'dns-packet', 'tar-stream', 're2js', 'age-encryption'];
const addonFiles = (...names: string[]) => names.map((name) => `./src/addons/${name}.ts`);
/** The catalogue refers to these parts of add-ons, but only a server starts them. */
const leaders = addonFiles(
  ...['federation/hub/hub', 'federation/pods/member-pods', 'queues/controllers/start', 'grid/start'],
  ...['ingress/leader/activation', 'dns/leader', 'helm/controller', 'metrics-history/start', 'snapshots/controllers'],
);
/** Only an agent starts these. */
const agentParts = addonFiles('ingress/node/activation');
/** The command starts these too, while it stands in for an agent that it restarts. */
const standInParts = addonFiles('dns/node-dns');
const programs = await Promise.all([
  build({
    ...script,
    entryPoints: { program: 'src/apps/cli/main-program.ts' },
    plugins: [shortenLocalNames, narrowEntryFiles, inlineShellScripts],
    // The launcher runs the commands that import these from the other two bundles.
    external: [
      ...common.external,
      ...onDemand,
      ...leaders,
      ...agentParts,
      './src/testing/cluster/command/search.ts',
      ...['daemons/server', 'daemons/agent', 'testing/envtest', 'testing/cluster/command', 'apps/plan'].map(
        (f) => `./src/${f}/run.ts`,
      ),
    ],
  }),
  build({
    ...script,
    entryPoints: { agent: 'src/apps/cli/agent-program.ts' },
    plugins: [shortenLocalNames, narrowEntryFiles, inlineShellScripts, withoutAddonCli],
    external: [...common.external, ...onDemand, ...leaders],
  }),
  build({
    ...script,
    entryPoints: { server: 'src/apps/cli/server-program.ts' },
    plugins: [shortenLocalNames, narrowEntryFiles, inlineShellScripts, withoutAddonCli],
    external: [...common.external, ...onDemand, ...agentParts, ...standInParts],
  }),
  build({ ...script, entryPoints: { kubectl: 'src/apps/cli/kubectl-program.ts' }, plugins: [narrowEntryFiles] }),
  build({
    ...common,
    entryPoints: Object.fromEntries(onDemand.map((name) => [`${name}/index`, require.resolve(name)])),
    outdir: 'dist/node_modules',
    format: 'cjs',
    minify: true,
    keepNames: true,
    lineLimit: 500,
  }),
]);

const modules = {
  ...common,
  format: 'esm',
  minifyWhitespace: true,
  lineLimit: 500,
  plugins: [shortenLocalNames, narrowEntryFiles, inlineShellScripts, lazyBuiltins, withoutAddonCli],
} satisfies BuildOptions;
const launcher = await build({
  ...modules,
  entryPoints: ['src/apps/cli/launcher.ts'],
  outfile: 'dist/skiff.mjs',
  target: 'node12.22',
  banner: { js: nodeVersionGuard('console.error(message); process.exit(1);') },
});
const library = {
  ...modules,
  outdir: 'dist',
  outExtension: { '.js': '.mjs' },
  chunkNames: 'chunk-[hash]',
  splitting: true,
  // Packages in CommonJS call require().
  banner: {
    js: `${nodeVersionGuard('throw new Error(message);')}
import { createRequire as __createRequire } from 'node:module'; const require = __createRequire(import.meta.url);`,
  },
} satisfies BuildOptions;
const entryPoints = {
  client: 'src/kube/client/public/index.ts',
  scheduler: 'src/control-plane/scheduler/index.ts',
  testing: 'src/testing/cluster/index.ts',
  // Worker threads share the libraries' chunks, which keeps the package small.
  'manifests-worker': 'src/machine/manifests/manifests-worker.ts',
  'ownership-worker': 'src/control-plane/apiserver/registry/ownership-worker.ts',
  'yaml-worker': 'src/control-plane/apiserver/http/encoding/yaml-worker.ts',
};
const { metafile } = await build({
  ...library,
  entryPoints,
  plugins: [onDemandChunks(entryPoints.testing), ...library.plugins],
});
const children = await build({
  ...library,
  entryPoints: {
    'announce-child': 'src/node/network/announce-child.ts',
    'guard-child': 'src/testing/commands/guard-child.ts',
    'loopback-relay-child': 'src/machine/host/nodes/loopback-relay-child.ts',
    'probe-pods-child': 'src/node/network/probe-pods-child.ts',
    'rename-child': 'src/machine/host/teardown/rename-child.ts',
  },
});
const made = new Set(Object.keys({ ...metafile.outputs, ...children.metafile.outputs }).map((file) => basename(file)));
for (const file of readdirSync('dist'))
  if (/^chunk-.*\.m?js(\.map)?$/.test(file) && !made.has(file)) rmSync(`dist/${file}`);
chmodSync('dist/skiff.mjs', 0o755);
cpSync('src/machine/container-driver/image', 'dist/node-image', { recursive: true });
// An editor, or a checkout that is older than .gitattributes, may have written CRLF.
for (const file of readdirSync('dist/node-image').map((name) => `dist/node-image/${name}`))
  writeFileSync(file, readFileSync(file, 'utf8').replaceAll('\r\n', '\n'));
// Jest and Yarn would otherwise apply the package's "type": "module" to these files.
writeFileSync('dist/node_modules/package.json', '{ "type": "commonjs" }\n');

const dashboard = await buildDashboard('dist/dashboard');

const inputs = [
  ...programs.map((one) => one.metafile),
  launcher.metafile,
  metafile,
  children.metafile,
  dashboard,
].flatMap((bundle) => Object.keys(bundle.inputs));
writeFileSync('dist/THIRD-PARTY-NOTICES.txt', thirdPartyNotices(inputs));
