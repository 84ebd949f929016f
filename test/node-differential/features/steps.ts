/** What happens to a generated pod between its start and its deletion. */

import type { Case, Step } from '../case.ts';
import { imageName, RUN } from '../images.ts';
import type { Draft } from './draft.ts';

export function stepsFor(draft: Draft, objects: Case['objects']): Step[] {
  const { chance } = draft;
  const container = chance.pick(draft.containers);
  const { name, role } = container;
  const inContainer = (fields: object) => ({
    spec: { [role === 'main' ? 'containers' : 'initContainers']: [{ name, ...fields }] },
  });
  const changes = objects.flatMap(({ kind, object }): Step[] => {
    const name = /"name":"([ab])"/.exec(JSON.stringify(object.metadata))?.[1];
    if (kind === 'Service' || !name || !draft.get('spec', 'volumes')) return [];
    const change = { do: 'change', kind, name } as const;
    return [
      change,
      { ...change, patch: { data: { a: 'bmV3', added: 'bmV3' } } },
      { ...change, patch: { data: { a: null, '1st': null } } },
    ];
  });
  const ephemeral = {
    name: 'debug',
    image: imageName('root'),
    command: [RUN, chance.pick(['term=0', 'exit=0,shallow', 'exit=3,shallow'])],
    env: [{ name: 'LIMIT', valueFrom: { resourceFieldRef: { resource: 'limits.memory' } } }],
    ...draft.some(2, { targetContainerName: [name] }),
  };
  const resources = chance.pick([
    { requests: { cpu: '20m' } },
    { limits: { memory: '1.4Gi' } },
    { limits: { cpu: '0.7' }, requests: { memory: '40Mi' } },
  ]);
  const others: Step[] = [
    { do: 'patch', patch: { metadata: { labels: { app: 'changed', empty: null }, annotations: { note: 'changed' } } } },
    { do: 'patch', patch: inContainer({ image: imageName(chance.pick(['numeric', 'group', 'missing'])) }) },
    { do: 'patch', patch: { spec: { activeDeadlineSeconds: 1 } } },
    { do: 'patch', subresource: 'ephemeralcontainers', patch: { spec: { ephemeralContainers: [ephemeral] } } },
    { do: 'patch', subresource: 'resize', patch: inContainer({ resources }) },
    { do: 'patch', subresource: 'resize', patch: inContainer({ resources }) },
    {
      do: 'patch',
      subresource: 'status',
      patch: { status: { conditions: [{ type: 'example.com/a', status: 'True' }] } },
    },
    // Kubernetes counts the restarts of init containers by chance, and a new sandbox loses the marker of `once`.
    ...(draft.mayFail ||
    draft.containers.some(({ role, words }) => role !== 'main' || words.some((word) => word.startsWith('once=')))
      ? []
      : [{ do: 'kill the sandbox' } as const]),
  ];
  const middle = chance.oneIn(3) ? [chance.pick(changes.length > 0 && chance.oneIn(2) ? changes : others)] : [];
  return [...middle, { do: 'delete', ...(chance.oneIn(10) && { gracePeriodSeconds: chance.pick([1, 3]) }) }];
}
