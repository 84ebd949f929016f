// The one reader of stored flags and recorded command lines. The compiler checks the names that code asks for.
import { flagName } from './model/flags.ts';
import type { SettingName } from './table.ts';

/** Flags that select a cluster, join one or name its driver. They are on command lines, and are no settings. */
type CommandFlag =
  | 'data-dir'
  | 'name'
  | 'simulated-nodes'
  | 'kubeconfig'
  | 'join'
  | 'server'
  | 'token'
  | 'token-file'
  | 'ca-cert-hash'
  | 'certificate-authority';

export type FlagName = SettingName | CommandFlag;

/** The settings of one process, as text. */
export class SettingValues {
  /** Each is "NAME=VALUE". */
  readonly flags: readonly string[];
  /** Includes the names of other releases. */
  readonly byName: ReadonlyMap<string, readonly string[]>;

  constructor(flags: readonly string[] = []) {
    this.flags = flags;
    const groups = [...Map.groupBy(flags, flagName)];
    this.byName = new Map(groups.map(([name, all]) => [name, all.map((flag) => flag.slice(name.length + 1))]));
  }

  /** From `--NAME=VALUE` and `--NAME VALUE`. A flag that stands alone is true. */
  static fromArgs(args: readonly string[] = []): SettingValues {
    const flags = args.flatMap((arg, i) => {
      if (!arg.startsWith('--')) return [];
      const next = args[i + 1];
      if (arg.includes('=')) return arg.slice(2);
      return `${arg.slice(2)}=${next === undefined || next.startsWith('--') ? 'true' : next}`;
    });
    return new SettingValues(flags);
  }

  get names(): string[] {
    return [...this.byName.keys()];
  }

  get args(): string[] {
    return this.flags.map((flag) => `--${flag}`);
  }

  has(name: FlagName): boolean {
    return this.byName.has(name);
  }

  /** The last value, which is the one that counts. */
  get(name: FlagName): string | undefined {
    return this.all(name).at(-1);
  }

  /** Of a repeatable setting. */
  all(name: FlagName): readonly string[] {
    return this.byName.get(name) ?? [];
  }

  /** Of a comma-separated list. */
  items(name: FlagName): string[] {
    return this.all(name).join().split(',').filter(Boolean);
  }

  without(...names: readonly FlagName[]): SettingValues {
    return new SettingValues(this.flags.filter((flag) => !names.some((name) => name === flagName(flag))));
  }
}

/** A command line without these flags, each of which takes a value. */
export function withoutArgs(args: readonly string[], names: readonly FlagName[]): string[] {
  const dropped = names.map((name) => `--${name}`);
  return args.filter((arg, i) => !dropped.includes(flagName(arg)) && !dropped.includes(args[i - 1] ?? ''));
}
