// Rewrites a file with long syntax and absolute paths only, so that files merge regardless of how they were written.
import { posix, win32 } from 'node:path';
import { longPorts, longVolume } from './short-syntax.ts';
import { entriesOf, itemsOf, mapEntries, mappingAt, type Tree, textOf, type Warn } from './tree.ts';

export interface Directories {
  /** The base directory of relative paths. */
  readonly base: string;
  readonly home: string;
}

type Rule = (tree: Tree) => Tree;

const isRemoteContext = (context: string): boolean => /^([a-z][a-z+-]*:\/\/|git@|github\.com\/|service:)/.test(context);

const isOnWindows = ({ base }: Directories) => !base.startsWith('/') && win32.isAbsolute(base);

export function resolvePath(path: string, directories: Directories): string {
  const { base, home } = directories;
  if (!isOnWindows(directories))
    return /^~(\/|$)/.test(path) ? posix.join(home, path.slice(1)) : posix.resolve(base, path);
  if (/^~([\\/]|$)/.test(path)) return win32.join(home, path.slice(1));
  // Such as /etc/localtime, which is on no drive.
  return path.startsWith('/') ? posix.normalize(path) : win32.resolve(base, path);
}

const fields =
  (rules: Readonly<Record<string, Rule>>): Rule =>
  (tree) =>
    mapEntries(tree, (entry, key) =>
      entry.value !== null && Object.hasOwn(rules, key) ? (rules[key]?.(entry) ?? entry) : entry,
    );

const eachEntry =
  (rule: Rule): Rule =>
  (tree) =>
    mapEntries(tree, rule);

const eachItem =
  (rule: (item: Tree) => Tree | Tree[]): Rule =>
  (tree) => ({ ...tree, value: itemsOf(tree).flatMap(rule) });

export const asList: Rule = (tree) =>
  typeof tree.value === 'string' ? { ...tree, value: [{ at: tree.at, value: tree.value }] } : tree;

/** A single value stands for a mapping with that one key. */
export const asMapping = (tree: Tree, key: string): Tree =>
  typeof tree.value === 'string' ? { ...mappingAt(tree.at, { [key]: tree.value }), tag: tree.tag } : tree;

const listAsMapping =
  (entry: (text: string, item: Tree) => [string, Tree['value']]): Rule =>
  (tree) => {
    if (!Array.isArray(tree.value)) return tree;
    const entries = tree.value.map((item): [string, Tree] => {
      const [key, value] = entry(textOf(item), item);
      return [key, { at: { ...item.at, path: `${item.at.path}.${key}` }, value }];
    });
    return { ...tree, value: new Map(entries) };
  };

const assignments = listAsMapping((text) => {
  const equals = text.indexOf('=');
  return equals < 0 ? [text, null] : [text.slice(0, equals), text.slice(equals + 1)];
});

const hostList: Rule = (tree) => {
  if (!(tree.value instanceof Map)) return tree;
  const lines = [...tree.value].flatMap(([host, addresses]) =>
    itemsOf(asList(addresses)).map((address) => ({ at: address.at, value: `${host}=${textOf(address)}` })),
  );
  return { ...tree, value: lines };
};

export function normalize(file: Tree, directories: Directories, warn: Warn): Tree {
  const path: Rule = (tree) => ({ ...tree, value: resolvePath(textOf(tree), directories) });
  const volume: Rule = (item) => {
    const long =
      typeof item.value === 'string' ? longVolume(item.value, item.at, warn, isOnWindows(directories)) : item;
    return entriesOf(long).get('type')?.value === 'bind' ? fields({ source: path })(long) : long;
  };
  const sources = eachItem((item) => asMapping(item, 'source'));
  const context: Rule = (tree) => (isRemoteContext(textOf(tree)) ? tree : path(tree));
  const build = fields({
    context,
    additional_contexts: (tree) => eachEntry(context)(assignments(tree)),
    args: assignments,
    extra_hosts: hostList,
    labels: assignments,
    secrets: sources,
    ssh: (tree) => eachEntry((key) => (key.value === null ? key : path(key)))(assignments(tree)),
  });
  const watchRule = fields({ path, ignore: asList, include: asList, exec: fields({ environment: assignments }) });
  const service = fields({
    annotations: assignments,
    build: (tree) => build(asMapping(tree, 'context')),
    configs: sources,
    depends_on: listAsMapping((name, { at }) => [name, mappingAt(at, { condition: 'service_started' }).value]),
    deploy: fields({ labels: assignments }),
    develop: fields({ watch: eachItem(watchRule) }),
    dns_search: asList,
    env_file: (tree) => eachItem((item) => fields({ path })(asMapping(item, 'path')))(asList(tree)),
    environment: assignments,
    extends: (tree) => fields({ file: path })(asMapping(tree, 'service')),
    extra_hosts: hostList,
    label_file: (tree) => eachItem(path)(asList(tree)),
    labels: assignments,
    networks: listAsMapping((name) => [name, null]),
    ports: eachItem((item) => (typeof item.value === 'string' ? longPorts(item.value, item.at) : item)),
    pre_start: eachItem(fields({ environment: assignments })),
    secrets: sources,
    sysctls: assignments,
    tmpfs: asList,
    volumes: eachItem(volume),
  });
  const boundDevice: Rule = (tree) =>
    entriesOf(tree).get('o')?.value === 'bind' ? fields({ device: path })(tree) : tree;
  const resources = eachEntry(fields({ file: path, labels: assignments }));
  return fields({
    services: eachEntry(service),
    configs: resources,
    networks: resources,
    secrets: resources,
    volumes: (tree) => eachEntry(fields({ driver_opts: boundDevice }))(resources(tree)),
  })(file);
}
