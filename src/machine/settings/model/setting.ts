import type { SettingType } from './types.ts';

/** Whom a value is for. A server that joins inherits those of the cluster. */
export type Scope = 'cluster' | 'server' | 'node';

/**
 * What a new value needs.
 *
 * - `restart`: a restart of the process that has the flag. Containers keep running.
 * - `nodes`: also one of the node agents, which read the value from the server when they start.
 * - `stopped`: a stopped machine, because running pods or other machines depend on the old value.
 * - `never`: another cluster.
 */
export type Change = 'restart' | 'nodes' | 'stopped' | 'never';

export interface Declaration {
  readonly type: SettingType;
  /** The placeholder in the help. Default: that of the type. */
  readonly value?: string;
  readonly help: string;
  /** What applies without a value, in the words of the help. */
  readonly default?: string;
  /** The value that the process gets without one, where it has no default of its own. */
  readonly initial?: string | number | boolean | readonly string[];
  /** Default: that of the section. */
  readonly scope?: Scope;
  /** The file that it names holds keys or credentials. */
  readonly isSecret?: boolean;
  /** Default: `restart`. */
  readonly change?: Change;
  /** Items of a list that need a stopped machine to be added or removed. */
  readonly stoppedFor?: readonly string[];
  /** Makes it a flag of `skiff up` too, in this section of the help. The others need --server-flag or --agent-flag. */
  readonly upHeading?: string;
}

export interface Setting extends Declaration {
  /** The flag, without its dashes. */
  readonly name: string;
  /** Its section in the help of its process. */
  readonly heading: string | undefined;
  readonly scope: Scope;
  readonly change: Change;
}

export const section = (
  heading: string | undefined,
  scope: Scope,
  declarations: Readonly<Record<string, Declaration>>,
): readonly Setting[] =>
  Object.entries(declarations).map(([name, declared]) => ({ name, heading, scope, change: 'restart', ...declared }));
