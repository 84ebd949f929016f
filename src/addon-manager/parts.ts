import type { Addon, NodeServices, ServerServices } from '../component-base/addon.ts';
import { controlPlaneUser, nodeUser } from './rbac.ts';
import type { AddonPart } from './runner.ts';

export function controlPlaneParts(
  addons: readonly Addon[],
  where: 'startOnServer' | 'startOnLeader',
  { issueClientConfig, ...services }: ServerServices,
): AddonPart[] {
  return addons.flatMap((addon): AddonPart[] => {
    const { name, controlPlane } = addon;
    const start = controlPlane?.[where];
    if (!controlPlane || !start) return [];
    const { permissions } = controlPlane;
    const user = controlPlaneUser(addon);
    const ownClientConfig = issueClientConfig?.bind(undefined, user);
    return [{ name, user, permissions, start: (context) => start({ ...services, ownClientConfig, ...context }) }];
  });
}

export function nodeParts(addons: readonly Addon[], services: NodeServices): AddonPart[] {
  return addons.flatMap((addon): AddonPart[] => {
    const { name, node } = addon;
    if (!node) return [];
    const start: AddonPart['start'] = (context) => node.start({ ...services, ...context });
    const cleanUp = () => node.cleanUp?.(services);
    return [{ name, user: nodeUser(addon), permissions: node.permissions, start, cleanUp }];
  });
}
