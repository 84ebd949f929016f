import { useMemo, useState } from 'preact/hooks';
import { apiVersionOf } from '../../../api/machinery/resource.ts';
import { pluralKind } from '../../model/format.ts';
import { contexts, findResource, info, listHref, namespace, objectHref } from '../data/cluster.ts';
import { navigate, pageHref, pagePath, withParams } from '../data/location.ts';
import { toggleTheme } from '../data/theme.ts';
import { useWatch, useWatches } from '../data/use-watch.ts';
import { availablePages } from '../pages/registry.ts';
import { type Choice, matchChoices, Picker } from './picker.tsx';
import { contextHref } from './sidebar.tsx';

const SEARCHED = [
  'deployments.apps',
  'statefulsets.apps',
  'daemonsets.apps',
  'cronjobs.batch',
  'services',
  'ingresses.networking.k8s.io',
  'nodes',
  'configmaps',
  'pods',
];

function selectNamespace(ns: string): void {
  const [page, resource = '', name] = pagePath.value;
  // An object stays in its own namespace, so its list is shown instead.
  navigate(page === 'r' && name ? pageHref([page, resource], { ns }) : withParams({ ns }));
}

function useNamespaceChoices(): Choice[] {
  const { items } = useWatch('table', findResource('namespaces'));
  const names = new Set([...items.values()].map(({ name }) => name)).add(info.value?.namespace ?? 'default');
  return [
    { title: 'All namespaces', hint: 'Namespace', run: () => selectNamespace(info.value?.clusterWide ? '' : '*') },
    ...[...names].sort().map((name) => ({ title: name, hint: 'Namespace', run: () => selectNamespace(name) })),
  ];
}

export function NamespacePicker({ onClose }: { readonly onClose: () => void }) {
  const [search, setSearch] = useState('');
  const choices = matchChoices(useNamespaceChoices(), search);
  // A user may have access to a namespace without being able to list it.
  const typed = /^[a-z0-9][a-z0-9-]{0,62}$/.test(search) && choices[0]?.title !== search;
  if (typed) choices.push({ title: search, hint: 'Use this name', run: () => selectNamespace(search) });
  return (
    <Picker
      label="Select a namespace"
      placeholder="Namespace"
      search={search}
      onSearch={setSearch}
      choices={choices}
      onClose={onClose}
    />
  );
}

export function Palette({ onClose }: { readonly onClose: () => void }) {
  const [search, setSearch] = useState('');
  const go = (href: string | undefined) => () => href && navigate(href);
  const types = SEARCHED.map(findResource);
  const collections = useWatches('table', types, { namespace: namespace.value }, 500);
  const objects = useMemo(
    () =>
      types.flatMap((type, i) =>
        [...(collections[i]?.items.values() ?? [])].map(({ name, namespace }) => ({
          title: name,
          hint: `${type?.kind}${namespace && ` in ${namespace}`}`,
          run: () => type && go(objectHref({ ...type, name, namespace }))(),
        })),
      ),
    [collections.map(({ version }) => version).join()],
  );
  const choices: Choice[] = [
    ...availablePages().flatMap(({ path, link }) =>
      link ? { title: link.title, hint: 'Page', run: go(pageHref(path ? [path] : [])) } : [],
    ),
    { title: 'Create from YAML', hint: 'Action', run: go(pageHref(['create'])) },
    { title: 'Toggle dark theme', hint: 'Action', run: toggleTheme },
    ...(contexts.value?.names ?? []).map((name) => ({
      title: name,
      hint: 'Switch context',
      run: go(contextHref(name)),
    })),
    ...(info.value?.resources ?? [])
      .filter(({ verbs }) => verbs.includes('list'))
      .map((one) => ({
        title: pluralKind(one),
        hint: apiVersionOf(one),
        keywords: [...one.shortNames, one.kind.toLowerCase()],
        run: go(listHref(one)),
      })),
    ...useNamespaceChoices(),
    ...objects,
  ];
  return (
    <Picker
      label="Command palette"
      placeholder="Go to a page, kind, object, namespace or context"
      search={search}
      onSearch={setSearch}
      choices={matchChoices(choices, search)}
      onClose={onClose}
    />
  );
}
