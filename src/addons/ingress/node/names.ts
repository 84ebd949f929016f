import { join } from 'node:path';
import type { NodePlace } from '../../../kube/component-base/addon.ts';
import { kernelNames } from '../../../node/dataplane/names.ts';

/** Exists once the node has served a route. */
export const proxyDirOf = ({ runDir }: NodePlace): string => join(runDir, 'ingress');

export const udpTableOf = ({ clusterId }: NodePlace): string => `inet ${kernelNames(clusterId).table}-ingress`;

export const privateTableOf = ({ clusterId }: NodePlace): string => `inet ${kernelNames(clusterId).table}-gateways`;
