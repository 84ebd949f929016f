// The stored form of settings: "NAME=VALUE", once for each value.

export type Component = 'server' | 'agent';
export const components: readonly Component[] = ['server', 'agent'];

export interface StoredFlags {
  /** Extra flags of `skiff server`. */
  readonly serverFlags?: readonly string[];
  /** Extra flags of `skiff agent`. */
  readonly agentFlags?: readonly string[];
}

export const flagName = (flag: string): string => flag.split('=', 1)[0] ?? '';

/** "NAME=" removes a stored flag. */
export const hasValue = (flag: string): boolean => flag !== `${flagName(flag)}=`;

/** A flag in `later` replaces all of its name in `earlier`. */
export function overrideFlags(earlier: readonly string[] = [], later: readonly string[] = []): string[] {
  const names = new Set(later.map(flagName));
  return [...earlier.filter((flag) => !names.has(flagName(flag))), ...later];
}
