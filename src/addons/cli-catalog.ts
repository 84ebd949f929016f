import type { NamedAddonCli } from '../kube/component-base/addon-cli.ts';
import { cli as dns } from './dns/cli.ts';
import { cli as federation } from './federation/cli.ts';
import { cli as grid } from './grid/cli.ts';
import { cli as ingress } from './ingress/cli.ts';
import { cli as queues } from './queues/cli.ts';

const byAddon = { dns, federation, grid, ingress, queues };

/** What add-ons add to the `skiff` command. It is apart from catalog.ts, which servers, agents and test clusters load. */
export const addonClis: readonly NamedAddonCli[] = Object.entries(byAddon).map(([name, cli]) => ({ name, cli }));
