import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { importViolations } from './imports.ts';

/** Checks a project whose files, given relative to src, have this source. */
function check(files: Record<string, string>) {
  const root = mkdtempSync(join(tmpdir(), 'skiff-imports-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const [name, source] of Object.entries(files)) {
    mkdirSync(dirname(join(root, 'src', name)), { recursive: true });
    writeFileSync(join(root, 'src', name), source);
  }
  return importViolations(root);
}

const importing = (from: string, to: string) =>
  check({ [`${from}/a.ts`]: `import { b } from '${'../'.repeat(from.split('/').length)}${to}/b.ts';` });

test.each([
  ['kubelet', 'client'],
  ['addons/dns', 'component-base'],
  ['addons/dns/zone', 'addons/dns'],
  ['apiserver', 'store'],
  ['cluster', 'apiserver'],
  ['addons/grid/ui', 'addons/grid'],
  ['addons/grid/ui', 'dashboard'],
])('%s may import %s', (from, to) => {
  expect(importing(from, to)).toEqual([]);
});

test.each([
  ['kubelet', 'scheduler'],
  ['scheduler', 'controllers'],
  ['network', 'proxy'],
  ['controllers', 'apiserver'],
  ['cli', 'apiserver'],
  ['cli', 'store'],
  ['controllers', 'store'],
  ['addons/dns', 'addons/metrics-server'],
  ['addons/dns', 'apiserver'],
  ['addons/grid', 'addons'],
  ['addons/grid', 'addons/grid/ui'],
  ['addons/grid', 'dashboard'],
  ['addons/grid/ui', 'addons/queues'],
  ['api', 'client'],
])('%s may not import %s', (from, to) => {
  expect(importing(from, to)).toEqual([`src/${from}/a.ts: src/${from} may not import src/${to} (src/${to}/b.ts)`]);
});

test.each([
  "import type { B } from '../proxy/b.ts';",
  "export * from '../proxy/b.ts';",
  "import '../proxy/b.ts';",
  "const b = await import(\n'../proxy/b.ts');",
])('recognizes %j', (source) => {
  expect(check({ 'kubelet/a.ts': source })).toEqual([expect.stringContaining('may not import src/proxy')]);
});

test.each(['backup', 'cli', 'cluster', 'dashboard', 'data-dir', 'diagnostics', 'host', 'testing'])(
  '%s may import the catalogue and nothing else of src/addons',
  (folder) => {
    const others = ['grid/addon.ts', 'grid/api/names.ts', 'grid/ui/index.ts', 'shared.ts'];
    const source = ['catalog.ts', ...others].map((file) => `import '../addons/${file}';`).join('\n');
    expect(check({ [`${folder}/a.ts`]: source, [`${folder}/a.test.ts`]: source })).toEqual(
      others.map(
        (file) =>
          `src/${folder}/a.ts: only src/addons/catalog.ts may be imported from outside src/addons (src/addons/${file})`,
      ),
    );
  },
);

test('only test files may import from test/', () => {
  const source = "import { b } from '../../test/support/b.ts';";
  expect(check({ 'api/a.ts': source, 'api/a.test.ts': source })).toEqual([
    'src/api/a.ts: only test files may import from outside src (test/support/b.ts)',
  ]);
});

test('a new folder needs an allow-list', () => {
  expect(check({ 'new/a.ts': '' })).toEqual(['src/new has no allow-list in scripts/imports.ts']);
});

test('reports a cycle between nested folders that runs through different files and a type import', () => {
  const files = {
    'kubelet/a.ts': "import './x/y/b.ts';",
    'kubelet/x/y/c.ts': "import '../../z/d.ts';",
    'kubelet/z/e.ts': "import type { F } from '../f.ts';",
  };
  expect(check(files)).toEqual([
    'import cycle between folders: src/kubelet/a.ts imports src/kubelet/x/y/b.ts; ' +
      'src/kubelet/x/y/c.ts imports src/kubelet/z/d.ts; src/kubelet/z/e.ts imports src/kubelet/f.ts',
  ]);
  expect(check({ ...files, 'kubelet/z/e.ts': "import '../w/f.ts';" })).toEqual([]);
});

test('reports a cycle between files of one folder', () => {
  expect(check({ 'api/a.ts': "import './b.ts';", 'api/b.ts': "import type { A } from './a.ts';" })).toEqual([
    'import cycle between files: src/api/a.ts imports src/api/b.ts; src/api/b.ts imports src/api/a.ts',
  ]);
});
