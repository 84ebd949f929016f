import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { build, type Metafile } from 'esbuild';

const ui = join(import.meta.dirname, '../src/dashboard/ui');

/** Bundles the dashboard's UI into `outdir`. Each dynamic import becomes a chunk that the browser loads on demand. */
export async function buildDashboard(outdir: string): Promise<Metafile> {
  const { metafile, outputFiles } = await build({
    entryPoints: { main: join(ui, 'main.tsx'), styles: join(ui, 'styles/styles.css'), icon: join(ui, 'icon.svg') },
    outdir,
    bundle: true,
    splitting: true,
    format: 'esm',
    chunkNames: 'chunk-[hash]',
    loader: { '.svg': 'copy' },
    target: ['chrome126', 'firefox131', 'safari18.4'],
    minify: true,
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
