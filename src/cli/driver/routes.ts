/**
 * Where a command runs for a cluster of the container driver.
 * - host: it needs only the API, through the copy of the admin kubeconfig.
 * - node: in the running container.
 * - volume: there too, or in a temporary container if the cluster is stopped.
 * - own: src/cli/driver/actions.ts has its own version.
 */
export type Route = 'host' | 'node' | 'volume' | 'own' | { readonly refusal: string };

const separately = { refusal: 'Give it a directory of its own with --data-dir' };

/** A key covers its subcommands; the longest one applies. */
const routes: Readonly<Record<string, Route>> = {
  up: 'own',
  down: 'own',
  reset: 'own',
  status: 'own',
  backup: 'own',
  restore: 'own',
  diagnostics: 'own',
  'image load': 'own',
  'image build': 'own',
  'compose up': 'own',
  'certs rotate': 'own',
  image: 'node',
  node: 'node',
  token: 'node',
  logs: 'volume',
  certs: 'volume',
  'explain denied': 'volume',
  addon: 'host',
  compose: 'host',
  explain: 'host',
  federation: 'host',
  grid: 'host',
  kubeconfig: 'host',
  package: 'host',
  scheduler: 'host',
  simulate: 'host',
  server: separately,
  agent: separately,
  service: { refusal: 'The engine restarts the container by itself; run "skiff up" after a boot to forward its ports' },
  'token create': {
    refusal: 'Other machines cannot reach its nodes. Add nodes with "skiff node add", or use --driver native on Linux',
  },
};

/** Undefined for a command that the driver does not know. It must not act on the host instead. */
export function routeOf(path: readonly string[]): Route | undefined {
  return path.length === 0 ? undefined : (routes[path.join(' ')] ?? routeOf(path.slice(0, -1)));
}
