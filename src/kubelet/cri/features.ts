import type { NodeRuntimeHandler, NodeRuntimeHandlerFeatures } from '../../api/core/v1.gen.ts';
import type { ReportedFeatures } from './types.ts';

/** What the runtime can do. A runtime ignores CRI fields that it does not know, so nothing is assumed. */
export interface RuntimeFeatures {
  /** Sorted by name; "" is the default handler. */
  readonly handlers: readonly NodeRuntimeHandler[];
  readonly supplementalGroupsPolicy: boolean;
}

/** `configured` names the handlers of Skiff's own containerd, because containerd 1.x reports none. */
export function runtimeFeatures(
  { runtimeHandlers, features }: ReportedFeatures,
  configured: readonly string[],
): RuntimeFeatures {
  const handlers = runtimeHandlers.length > 0 ? runtimeHandlers : configured.map((name) => ({ name, features: null }));
  return {
    handlers: handlers
      .map(({ name, features }) => ({
        name,
        features: {
          recursiveReadOnlyMounts: features?.recursiveReadOnlyMounts ?? false,
          // crun looks up mount sources as the pod's user, who may not enter the data directory.
          userNamespaces: (features?.userNamespaces ?? false) && !(name === 'crun' && configured.includes(name)),
        },
      }))
      .sort((a, b) => (a.name < b.name ? -1 : 1)),
    supplementalGroupsPolicy: features?.supplementalGroupsPolicy ?? false,
  };
}

export const handlerSupports = (
  { handlers }: RuntimeFeatures,
  handler: string,
  feature: keyof NodeRuntimeHandlerFeatures,
): boolean => handlers.some(({ name, features }) => name === handler && features?.[feature]);
