import type { Pod } from '../../../kube/api/core/v1.gen.ts';

/** Resolves a container's variables, as an ordered list and for `$(NAME)` expansion. */
export type ResolveEnv = (
  pod: Pod,
  /** Name of an init, ephemeral or ordinary container. */
  container: string,
  sources: {
    readonly podIPs: readonly string[];
    readonly hostIPs: readonly string[];
    /** Reads a file in one of the pod's volumes; undefined if there is none. */
    readonly readFile: (volume: string, path: string) => Promise<string | undefined>;
    /** Reports variables that are left out. */
    readonly warn: (message: string) => void;
  },
) => Promise<ReadonlyMap<string, string>>;

/**
 * A container's configuration cannot be built, for example because of a missing Secret or key, or a bad subPath. It is
 * reported as CreateContainerConfigError with a Failed event, and retried on the next sync.
 */
export class ContainerConfigError extends Error {
  constructor(message: string) {
    super(message);
    this.name = 'ContainerConfigError';
  }
}
