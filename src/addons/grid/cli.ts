import type { AddonCli } from '../../kube/component-base/addon-cli.ts';
import { defineGrid } from './commands/command.ts';

export const cli: AddonCli = {
  commands: [{ path: 'grid', route: 'host', define: defineGrid }],
  checkStatus: async (client) => (await import('./commands/status-checks.ts')).checkGrid(client),
  dashboard: { ui: new URL('./ui/index.ts', import.meta.url) },
};
