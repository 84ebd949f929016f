// The import rules of src: an allow-list per folder, and no cycles between folders or files. Type imports count.
import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join, normalize, relative } from 'node:path';

const apiLibraries = ['utils', 'schema', 'api', 'cel'];
const libraries = [...apiLibraries, 'client', 'component-base', 'dataplane'];
/** Ordinary API clients. Each may import the libraries, and none imports another. */
const components = ['controllers', 'scheduler', 'kubelet', 'proxy', 'network', 'network-policy', 'tunnel'];
/** What a cluster keeps on one machine. */
const machine = ['data-dir', 'pki', 'supervisor'];

/** What each folder of src may import besides itself. "addons" is the catalogue, the only way to an add-on from outside. */
const allowed: Readonly<Record<string, readonly string[]>> = {
  utils: [],
  schema: ['utils'],
  api: ['utils', 'schema'],
  cel: ['utils', 'schema', 'api'],
  store: ['utils', 'schema'],
  client: ['utils', 'schema', 'api'],
  'component-base': [...apiLibraries, 'client'],
  dataplane: ['utils', 'schema', 'api'],
  packages: [...apiLibraries, 'client'],
  apiserver: [...apiLibraries, 'client', 'component-base', 'store'],
  ...Object.fromEntries(components.map((component) => [component, libraries])),
  addons: ['component-base', 'addons/*'],
  // Each add-on's folder, and the browser code in it.
  'addons/*': [...libraries, 'packages'],
  'addons/*/ui': ['utils', 'schema', 'api', 'dashboard'],
  compose: [...apiLibraries, 'client'],
  'addon-manager': libraries,
  addressing: [...libraries, 'controllers', 'network'],
  'data-dir': [...libraries, 'addons', 'addressing', 'network'],
  pki: [...libraries, 'data-dir', 'apiserver'],
  'cluster-state': [...libraries, 'data-dir', 'pki', 'store'],
  supervisor: [...libraries, 'data-dir'],
  etcd: [...libraries, ...machine, 'addressing', 'cluster-state', 'store'],
  membership: [
    ...libraries,
    ...machine,
    'addressing',
    'apiserver',
    'cluster-state',
    'controllers',
    'etcd',
    'kubelet',
    'network',
    'store',
  ],
  manifests: [...libraries, 'addon-manager', 'data-dir'],
  'crd-types': [...apiLibraries, 'manifests'],
  volumes: libraries,
  backup: [...libraries, ...machine, 'addons', 'cluster-state', 'etcd', 'membership', 'store', 'volumes'],
  host: [
    ...libraries,
    ...machine,
    'addon-manager',
    'addons',
    'addressing',
    'backup',
    'cluster-state',
    'controllers',
    'diagnosis',
    'etcd',
    'kubelet',
    'manifests',
    'membership',
    'network',
    'network-policy',
    'volumes',
  ],
  diagnosis: [...libraries, 'network-policy'],
  diagnostics: [...libraries, ...machine, 'addons', 'diagnosis', 'host', 'kubelet'],
  explain: [...libraries, 'apiserver', 'data-dir', 'diagnosis', 'membership', 'network-policy', 'pki', 'scheduler'],
  cluster: [
    ...libraries,
    ...components,
    ...machine,
    'addon-manager',
    'addons',
    'addressing',
    'apiserver',
    'backup',
    'cluster-state',
    'diagnostics',
    'etcd',
    'host',
    'manifests',
    'membership',
    'store',
    'volumes',
  ],
  driver: [...libraries, ...machine, 'host', 'kubelet', 'tunnel'],
  envtest: [...libraries, 'addressing', 'apiserver', 'cluster', 'controllers', 'pki', 'store', 'supervisor'],
  simulation: [...libraries, 'apiserver', 'cluster', 'kubelet', 'store'],
  testing: [
    ...libraries,
    'addon-manager',
    'addons',
    'apiserver',
    'cluster',
    'kubelet',
    'manifests',
    'pki',
    'scheduler',
    'simulation',
    'store',
  ],
  dashboard: [
    ...libraries,
    'addons',
    'apiserver',
    'diagnosis',
    'explain',
    'host',
    'kubelet',
    'network-policy',
    'packages',
  ],
  cli: [
    ...libraries,
    ...machine,
    'addon-manager',
    'addons',
    'backup',
    'cluster',
    'cluster-state',
    'compose',
    'crd-types',
    'dashboard',
    'diagnosis',
    'diagnostics',
    'driver',
    'envtest',
    'etcd',
    'explain',
    'host',
    'kubelet',
    'manifests',
    'membership',
    'network-policy',
    'packages',
    'volumes',
  ],
};

const CATALOG = 'src/addons/catalog.ts';

/** Paths are relative to the project's root. */
interface Import {
  readonly file: string;
  readonly target: string;
}

/** One line per violation. Test files may import anything, because they combine components. */
export function importViolations(root: string): string[] {
  const files = readdirSync(join(root, 'src'), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && /(?<!\.test)\.tsx?$/.test(entry.name))
    .map((entry) => relative(root, join(entry.parentPath, entry.name)))
    .sort();
  const imports = files.flatMap((file) => importsOf(root, file));
  const unlisted = new Set(files.map(unitOf).filter((unit) => !allowed[ruleOf(unit)]));
  return [
    ...[...unlisted].map((unit) => `src/${unit} has no allow-list in scripts/imports.ts`),
    ...imports.flatMap((one) => forbidden(one) ?? []),
    ...cycles(imports, 'folders', dirname),
    ...cycles(imports, 'files', (file) => file),
  ];
}

function importsOf(root: string, file: string): Import[] {
  const specifiers = readFileSync(join(root, file), 'utf8').matchAll(
    /(?:from|import\(|^import)\s*['"](\.[^'"]+)['"]/gm,
  );
  return [...specifiers].map(([, path = '']) => ({ file, target: normalize(join(dirname(file), path)) }));
}

/** The library or component of a file in src: "kubelet", "addons/dns", "addons/grid/ui". */
function unitOf(file: string): string {
  const [, top = '', next, ...rest] = file.split('/');
  if (top !== 'addons' || rest.length === 0) return top;
  return rest[0] === 'ui' ? `addons/${next}/ui` : `addons/${next}`;
}

const ruleOf = (unit: string): string => unit.replace(/^addons\/[^/]+/, 'addons/*');

function forbidden({ file, target }: Import): string | undefined {
  if (target === 'package.json') return undefined;
  if (!target.startsWith('src/')) return `${file}: only test files may import from outside src (${target})`;
  if (target.endsWith('.test.ts')) return `${file}: only test files may import a test (${target})`;
  if (target.endsWith('.testing.ts') && !file.endsWith('.testing.ts')) {
    return `${file}: only tests may import a test helper (${target})`;
  }
  const [from, to] = [unitOf(file), unitOf(target)];
  if (target.startsWith('src/addons/') && !file.startsWith('src/addons/') && target !== CATALOG) {
    return `${file}: only ${CATALOG} may be imported from outside src/addons (${target})`;
  }
  if (from === to || from === `${to}/ui` || (allowed[ruleOf(from)]?.includes(ruleOf(to)) ?? true)) return undefined;
  return `${file}: src/${from} may not import src/${to} (${target})`;
}

/** Reports one cycle per back edge of a depth-first search, with an example import for each step. */
function cycles(imports: readonly Import[], between: string, nodeOf: (file: string) => string): string[] {
  const crossing = imports.filter(({ file, target }) => nodeOf(file) !== nodeOf(target));
  const byNode = Map.groupBy(crossing, ({ file }) => nodeOf(file));
  const finished = new Set<string>();
  const found: string[] = [];
  const visit = (node: string, path: readonly Import[]): void => {
    const start = path.findIndex(({ file }) => nodeOf(file) === node);
    if (start >= 0) {
      const steps = path.slice(start).map(({ file, target }) => `${file} imports ${target}`);
      found.push(`import cycle between ${between}: ${steps.join('; ')}`);
    } else if (!finished.has(node)) {
      const edges = new Map(byNode.get(node)?.map((one) => [nodeOf(one.target), one]));
      for (const [next, one] of edges) visit(next, [...path, one]);
      finished.add(node);
    }
  };
  for (const node of byNode.keys()) visit(node, []);
  return found;
}
