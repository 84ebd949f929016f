import { addonClis } from '../../../addons/cli-catalog.ts';
import type { DriverRoute } from '../../../kube/component-base/addon-cli.ts';
import { FOLLOW_COMMAND } from '../../../machine/data-dir/invocation.ts';

/** "own": src/apps/cli/driver/actions.ts has its own version of the command. */
export type Route = DriverRoute | 'own';

const separately = { refusal: 'Give it a directory of its own with --data-dir' };

/** A key covers its subcommands; the longest one applies. */
const routes: Readonly<Record<string, Route>> = {
  ...Object.fromEntries(addonClis.flatMap(({ cli }) => cli.commands ?? []).map(({ path, route }) => [path, route])),
  up: 'own',
  down: 'own',
  reset: 'own',
  status: 'own',
  backup: 'own',
  restore: 'own',
  save: 'own',
  diagnostics: 'own',
  'image load': 'own',
  'image build': 'host',
  'certs rotate': 'own',
  'certs renew': 'own',
  config: 'host',
  'config view': 'volume',
  upgrade: { refusal: 'It has one machine, which "skiff up" upgrades' },
  [FOLLOW_COMMAND]: { refusal: 'It has one machine' },
  image: 'node',
  'image cache': 'volume',
  node: 'node',
  token: 'node',
  'secrets-encrypt': 'node',
  logs: 'volume',
  certs: 'volume',
  'explain denied': 'volume',
  addon: 'host',
  compose: 'host',
  dashboard: 'host',
  explain: 'host',
  import: 'host',
  plan: 'host',
  kubeconfig: 'host',
  package: 'host',
  scheduler: 'host',
  simulate: 'host',
  volume: 'host',
  backups: 'own',
  'backups disable': { refusal: 'Use "skiff backup setup --schedule off"' },
  server: separately,
  agent: separately,
  etcd: { refusal: 'It has one server and no etcd. High availability needs --driver native on Linux' },
  service: { refusal: 'The engine restarts the container by itself; run "skiff up" after a boot to forward its ports' },
  'node retire': { refusal: 'All its nodes are on this machine. To remove one, see "skiff help node"' },
  'token create': {
    refusal: 'Other machines cannot reach its nodes. Add nodes with "skiff node add", or use --driver native on Linux',
  },
};

/** Undefined for a command that the driver does not know. It must not act on the host instead. */
export function routeOf(path: readonly string[]): Route | undefined {
  return path.length === 0 ? undefined : (routes[path.join(' ')] ?? routeOf(path.slice(0, -1)));
}

const noContainers = 'Its pods run no program, and have no images or files';
const alone = 'It is one process, which other machines cannot reach';

/** Why a command is refused for a simulated cluster. The others work as for any server. "" makes an exception. */
const simulatedRefusals: Readonly<Record<string, string>> = {
  image: noContainers,
  'image cache': '',
  compose: noContainers,
  'compose config': '',
  'compose convert': '',
  'compose version': '',
  'volume move': noContainers,
  import: noContainers,
  node: '"skiff up --nodes COUNT" sets the number of its nodes, and "kubectl get nodes" lists them',
  save: '"skiff backup create FILE" and "skiff restore FILE" copy it',
  'backup setup': '"skiff backup create FILE" saves its objects',
  backups: '"skiff backup create FILE" saves its objects',
  upgrade: '"skiff up" upgrades it',
  service: '"skiff up" starts it again after a boot',
  [FOLLOW_COMMAND]: alone,
  etcd: alone,
  'token create': alone,
};

export function simulatedRefusal(path: readonly string[]): string {
  return path.length === 0 ? '' : (simulatedRefusals[path.join(' ')] ?? simulatedRefusal(path.slice(0, -1)));
}
