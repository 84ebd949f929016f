import type { Pod } from '../../api/core/v1.gen.ts';

/** Variables of a container in order, and the same as `$(NAME)` sees them. */
export type ResolveEnv = (
  pod: Pod,
  /** Name of an init, ephemeral or ordinary container. */
  container: string,
  sources: {
    readonly podIPs: readonly string[];
    readonly hostIPs: readonly string[];
    /** Reads a file in one of the pod's volumes; undefined if there is none. */
    readonly readFile: (volume: string, path: string) => Promise<string | undefined>;
  },
) => Promise<ReadonlyMap<string, string>>;

/**
 * A container cannot be configured as its pod asks: a missing secret or key, a bad sub-path. Shows as waiting with
 * reason CreateContainerConfigError and as the event Failed "Error: <message>"; tried again on the next sync.
 */
export class ContainerConfigError extends Error {
  constructor(message: string) {
    super(message);
    this.name = 'ContainerConfigError';
  }
}
