// The settings of a process as a document. No I/O.
import type { Component } from './model/setting.ts';
import { nextValue, text as plainText } from './model/types.ts';
import { type CamelCase, type ComponentOptions, camelCase, type SettingName, settingNamed } from './table.ts';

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

export type FlagName<C extends Component = Component> = SettingName<C> | CommandFlag;

type Options = ComponentOptions['server'] & ComponentOptions['agent'];
type ValueOf<Name> = CamelCase<Name> extends keyof Options ? Options[CamelCase<Name>] : string | undefined;

/** One value of a setting. In a change, the empty text removes the setting. */
export interface ConfigEntry {
  readonly name: string;
  readonly text: string;
  /** The arguments that gave it, unless that was `--NAME=VALUE`. Earlier releases refuse a value after a switch. */
  readonly typedAs?: readonly string[];
}

/**
 * Immutable. Values are read with their declared types, but kept as they were written, because servers of all
 * releases compare that text. Settings that this release does not know are kept too.
 */
export class Config<C extends Component = Component> {
  readonly entries: readonly ConfigEntry[];

  constructor(entries: readonly ConfigEntry[] = []) {
    this.entries = entries;
  }

  /** Leaves out what is undefined. */
  static of(values: Partial<Record<FlagName, string | number | boolean | readonly string[]>>): Config {
    const entriesOf = (name: string, value: unknown = []) => [value].flat().map((one) => ({ name, text: String(one) }));
    return new Config(Object.entries(values).flatMap(([name, value]) => entriesOf(name, value)));
  }

  get names(): string[] {
    return [...new Set(this.entries.map(({ name }) => name))];
  }

  has(name: FlagName<C>): boolean {
    return this.names.includes(name);
  }

  /** The value as the process gets it. Throws if it is invalid. */
  get<Name extends FlagName<C>>(name: Name): ValueOf<Name>;
  get(name: string): unknown {
    return this.#value(name);
  }

  /** All values as the process gets them. Throws if one is invalid. */
  options(): Options;
  options(): object {
    return Object.fromEntries(this.names.map((name) => [camelCase(name), this.#value(name)]));
  }

  #value(name: string): unknown {
    const type = settingNamed(name)?.type ?? plainText;
    return this.texts(name).reduce<unknown>((before, text) => nextValue(type, text, before), undefined);
  }

  /** The values as they were written. */
  texts(name: string): string[] {
    return this.entries.filter((entry) => entry.name === name).map(({ text }) => text);
  }

  /** Of a comma-separated list. */
  items(name: FlagName<C>): string[] {
    return this.texts(name).join().split(',').filter(Boolean);
  }

  /** The names whose values differ in `other`. */
  differences(other: Config<C>): string[] {
    const differs = (name: string) => this.texts(name).join('\n') !== other.texts(name).join('\n');
    return this.concat(other).names.filter(differs);
  }

  equals(other: Config<C>): boolean {
    return this.differences(other).length === 0;
  }

  filter(isKept: (entry: ConfigEntry) => unknown): Config<C> {
    return new Config(this.entries.filter(isKept));
  }

  without(...names: readonly FlagName<C>[]): Config<C> {
    return this.filter(({ name }) => !names.some((one) => one === name));
  }

  concat(more: Config<C>): Config<C> {
    return new Config([...this.entries, ...more.entries]);
  }

  /** A setting in `later` replaces all values of its name. */
  with(later = new Config<C>()): Config<C> {
    const { names } = later;
    return this.filter(({ name }) => !names.includes(name)).concat(later);
  }

  /** Like `with`, and carries out the removals. */
  apply(change?: Config<C>): Config<C> {
    return this.with(change).filter(({ text }) => text !== '');
  }

  map(textOf: (entry: ConfigEntry) => string): Config<C> {
    return new Config(this.entries.map((entry) => ({ name: entry.name, text: textOf(entry) })));
  }

  mapPaths(map: (path: string, name: string) => string): Config<C> {
    return this.map(({ name, text }) => {
      const mapPaths = settingNamed(name)?.type.mapPaths;
      return mapPaths && text !== '' ? mapPaths(text, (path) => map(path, name)) : text;
    });
  }

  /** Every path that a value names. */
  get paths(): { name: string; path: string }[] {
    const found: { name: string; path: string }[] = [];
    this.mapPaths((path, name) => {
      found.push({ name, path });
      return path;
    });
    return found;
  }

  /** The settings whose value is one file that the process reads. */
  get files(): Config<C> {
    return this.filter(({ name }) => settingNamed(name)?.type.names === 'file');
  }
}

/** The settings of both processes of a machine. */
export interface MachineConfig {
  readonly server: Config<'server'>;
  readonly agent: Config<'agent'>;
}

export const machineConfig = (of: (component: Component) => Config | undefined): MachineConfig => ({
  server: of('server') ?? new Config(),
  agent: of('agent') ?? new Config(),
});

export const emptyConfig: MachineConfig = machineConfig(() => undefined);
