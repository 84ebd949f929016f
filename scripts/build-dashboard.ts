import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build, type Metafile, type Plugin } from 'esbuild';
import { addonClis } from '../src/addons/cli-catalog.ts';

const ui = join(import.meta.dirname, '../src/apps/dashboard/ui');

/** Provides the module "skiff:addon-uis". The catalogue itself is Node code, which the browser cannot load. */
const addonUis: Plugin = {
  name: 'addon-uis',
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^skiff:addon-uis$/ }, ({ path }) => ({ path, namespace: 'addon-uis' }));
    onLoad({ filter: /.*/, namespace: 'addon-uis' }, () => {
      const files = addonClis.flatMap(({ cli }) => (cli.dashboard ? fileURLToPath(cli.dashboard.ui) : []));
      const imports = files.map((file, i) => `import { ui as ui${i} } from ${JSON.stringify(file)};`);
      const list = `export const addonUis = [${files.map((_, i) => `ui${i}`).join()}];`;
      return { contents: [...imports, list].join('\n'), resolveDir: ui };
    });
  },
};

/** Bundles the dashboard's UI into `outdir`. Each dynamic import becomes a chunk that the browser loads on demand. */
export async function buildDashboard(outdir: string): Promise<Metafile> {
  const { metafile, outputFiles } = await build({
    entryPoints: { main: join(ui, 'main.tsx'), styles: join(ui, 'styles/styles.css'), icon: join(ui, 'icon.svg') },
    outdir,
    bundle: true,
    // Also for the add-ons' files, which lie outside that project's folder.
    tsconfig: join(ui, 'tsconfig.json'),
    plugins: [addonUis],
    splitting: true,
    format: 'esm',
    chunkNames: 'chunk-[hash]',
    loader: { '.svg': 'copy' },
    target: ['chrome126', 'firefox131', 'safari18.4'],
    minify: true,
    sourcemap: 'external',
    legalComments: 'none',
    metafile: true,
    write: false,
    logLevel: 'warning',
  });
  mkdirSync(outdir, { recursive: true });
  for (const { path, contents } of outputFiles) writeFileSync(path, contents);
  const made = new Set(outputFiles.map(({ path }) => basename(path)));
  for (const file of readdirSync(outdir)) if (!made.has(file)) rmSync(join(outdir, file));
  return metafile;
}
