import type { Addon } from '../kube/component-base/addon.ts';
import { dns } from './dns/addon.ts';
import { federation } from './federation/addon.ts';
import { grid } from './grid/addon.ts';
import { helm } from './helm/addon.ts';
import { ingress } from './ingress/addon.ts';
import { gateway } from './ingress/gateway/addon.ts';
import { metricsHistory } from './metrics-history/addon.ts';
import { metricsServer } from './metrics-server/addon.ts';
import { queues } from './queues/addon.ts';
import { snapshots } from './snapshots/addon.ts';

export { joinFederation } from './federation/addon.ts';

/** Every add-on of the package. Code outside this folder imports only this file and cli-catalog.ts. */
export const addons: readonly Addon[] = [
  dns,
  federation,
  gateway,
  grid,
  helm,
  ingress,
  metricsHistory,
  metricsServer,
  queues,
  snapshots,
];
