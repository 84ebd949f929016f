import type { Draft } from './draft.ts';
import { metadataPaths, resourceSelector } from './environment.ts';
import { keys, missingKeys } from './objects.ts';

/** On the private host. Each pod has its own directory there. */
export const HOST_PATHS = '/var/lib/host-paths';

const modes = [0, 0o400, 0o440, 0o444, 0o600, 0o640, 0o644, 0o755, 0o777, 0o040, 0o004];
const itemPaths = ['a', 'b', 'd/a', 'd/b', 'd//a', './a', 'd/./e/f', 'e/', '.dot', 'a..b', 'd/..x', 'with space', 'é'];

function keyed(draft: Draft, nameField: string) {
  const optional = draft.chance.oneIn(3);
  const name = optional
    ? draft.pick(['a', 'b', 'empty', 'missing'])
    : draft.pick(['a', 'a', 'b'], ['missing', 'empty']);
  const known = name === 'a' ? keys : ['a', 'b'];
  const items = draft.times([0, 0, 1, 2, 3], () => ({
    key: optional ? draft.pick([...known, ...missingKeys]) : draft.pick(known, missingKeys),
    path: draft.pick(itemPaths, ['d', '.', 'a/b']),
    ...draft.some(3, { mode: modes }),
  }));
  return { [nameField]: name, ...(optional && { optional }), ...(items.length > 0 && { items }) };
}

const downwardItems = (draft: Draft) =>
  draft.times([0, 1, 2, 4], () => ({
    path: draft.pick([...itemPaths, 'x', 'y', 'z']),
    ...(draft.chance.oneIn(3)
      ? { resourceFieldRef: resourceSelector(draft, true) }
      : {
          fieldRef: { fieldPath: draft.pick(draft.pick([metadataPaths, ['metadata.labels', 'metadata.annotations']])) },
        }),
    ...draft.some(3, { mode: modes }),
  }));

function projection(draft: Draft) {
  const token = { audience: ['vault', ''], expirationSeconds: [600, 3607, 86_400] };
  return draft.pick<() => object>(
    [
      () => ({ configMap: keyed(draft, 'name') }),
      () => ({ secret: keyed(draft, 'name') }),
      () => ({ downwardAPI: { items: downwardItems(draft) } }),
      () => ({ serviceAccountToken: { path: draft.pick(['token', 't/token', './jwt']), ...draft.some(2, token) } }),
    ],
    [() => ({})],
  )();
}

function source(draft: Draft, hostDirectory: string) {
  const mode = draft.some(2, { defaultMode: modes });
  const sizeLimit = ['10Mi', '0', '1.5Mi', '1e7', '1Ti'];
  const type = draft.pick(['DirectoryOrCreate'], ['', '', 'Directory', 'File', 'FileOrCreate', 'Socket', 'CharDevice']);
  return draft.pick<() => object>([
    () => ({ emptyDir: draft.some(2, { medium: ['Memory', 'Memory', ''], sizeLimit }) }),
    () => ({ emptyDir: {} }),
    () => ({ configMap: { ...keyed(draft, 'name'), ...mode } }),
    () => ({ secret: { ...keyed(draft, 'secretName'), ...mode } }),
    () => ({ downwardAPI: { items: downwardItems(draft), ...mode } }),
    () => ({ projected: { sources: draft.times([0, 1, 2, 3], () => projection(draft)), ...mode } }),
    () => ({ hostPath: { path: hostDirectory + draft.pick(['', '/', '//x', '/./y']), type } }),
  ])();
}

const mountPaths = [
  ...['/data', '/data/', '/data/inner', '/data/inner/deep', '/data/d', 'relative', '//double//slash', '/etc/app'],
  ...['/etc/app/conf.d', '/with space', '/a:b', '/var/run/secrets', '/home', '/x/../y', '/tmp', '/tmp/./cache', '/é'],
];
const subPaths = ['a', 'b', 'd', 'd/a', 'new/deep', './d', 'd/', '.', 'x..y', 'd//a'];

export async function addVolumes(draft: Draft, id: string): Promise<void> {
  const { chance } = draft;
  const names: string[] = [];
  for (const name of draft.times([0, 1, 2, 3, 4], (i) => `v${i}`))
    if (await draft.append(['spec', 'volumes'], { name, ...source(draft, `${HOST_PATHS}/${id}/${name}`) }))
      names.push(name);
  for (const { path } of draft.containers)
    for (const name of [...names, ...names.filter(() => chance.oneIn(3))].filter(() => !chance.oneIn(5))) {
      const expression = draft.pick(
        ['$(POD)', 'x/$(POD)/y', 'a', '$$(POD)'],
        ['$(MISSING)', '$(A)', '$(DIR)/x', '$(B)'],
      );
      const part =
        chance.oneIn(3) &&
        chance.pick([{ subPath: chance.pick(subPaths) }, { subPath: 'a' }, { subPathExpr: expression }]);
      const mount = {
        name,
        mountPath: draft.pick(mountPaths, [
          '/etc/hosts',
          '/etc/hosts/',
          '/etc/resolv.conf',
          '/etc',
          '/dev/termination-log',
        ]),
        ...part,
        ...draft.some(4, { readOnly: [true, true, false] }),
        ...draft.some(10, {
          mountPropagation: ['None', 'HostToContainer'],
          recursiveReadOnly: ['Disabled', 'IfPossible'],
        }),
      };
      if ((await draft.append([...path, 'volumeMounts'], mount)) && 'subPathExpr' in mount)
        await draft.append([...path, 'env'], {
          name: 'POD',
          valueFrom: { fieldRef: { fieldPath: 'metadata.namespace' } },
        });
    }
}
