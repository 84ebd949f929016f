import type { AddonCli } from '../../kube/component-base/addon-cli.ts';

export const cli: AddonCli = {
  checkStatus: async (client) => (await import('./status-checks.ts')).checkDns(client),
};
