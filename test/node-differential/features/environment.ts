import type { Draft, DraftContainer } from './draft.ts';
import { keys, missingKeys } from './objects.ts';

export const metadataPaths = [
  'metadata.name',
  'metadata.namespace',
  'metadata.uid',
  ...['app', 'example.com/tier', 'empty', ...missingKeys].map((key) => `metadata.labels['${key}']`),
  ...['note', 'Example.com/Mixed', ...missingKeys].map((key) => `metadata.annotations['${key}']`),
];
const otherPaths =
  'spec.nodeName spec.host spec.serviceAccountName status.hostIP status.hostIPs status.podIP status.podIPs';

const names = [
  'A',
  'B',
  'DIR',
  'a',
  'c.d-e',
  '1st',
  'with space',
  'HOSTNAME',
  'PATH',
  'FROM_IMAGE',
  'MY_DB_PORT',
  '$(A)',
];
export const texts = [
  ...['plain', '', 'a b', 'é\n', 'x=y', '$(A)', '$(B)-$(a)', '$$(A)', '$$$(A)', '$(MISSING)', '$(A', '$()', '$', '$$'],
  ...['$(A$(B))', '$A', '$(KUBERNETES_SERVICE_PORT)', '$(MY_DB_PORT_5432_TCP_PROTO)', '$(FROM_IMAGE)'],
  ...['$(c.d-e)', '$(constructor)', '$($$', '$& $1'],
];

export function resourceSelector(draft: Draft, needsContainer: boolean) {
  const { chance } = draft;
  const resource = chance.pick(['cpu', 'memory', 'cpu', 'memory', 'ephemeral-storage', 'hugepages-2Mi']);
  const divisors = resource === 'cpu' ? ['1m', '1', '0'] : ['1', '1k', '1Ki', '1M', '1Mi', '1Gi', '1E', '0'];
  return {
    resource: `${chance.pick(['limits', 'requests'])}.${resource}`,
    ...draft.some(2, { divisor: divisors }),
    ...((needsContainer || chance.oneIn(4)) && {
      containerName: draft.pick(
        draft.containers.map(({ name }) => name),
        ['missing'],
      ),
    }),
  };
}

function keySelector(draft: Draft, failingNames: readonly string[]) {
  if (draft.chance.oneIn(4))
    return { name: draft.pick(['a', 'b', 'empty', 'missing']), key: draft.pick(['b', ...missingKeys]), optional: true };
  return {
    name: draft.pick(['a'], failingNames),
    key: draft.pick(keys, missingKeys),
    ...draft.some(5, { optional: [false] }),
  };
}

function variable(draft: Draft) {
  const { chance } = draft;
  const sources = [
    () => ({ fieldRef: { fieldPath: chance.pick([...metadataPaths, ...otherPaths.split(' ')]) } }),
    () => ({ resourceFieldRef: resourceSelector(draft, false) }),
    () => ({ configMapKeyRef: keySelector(draft, ['b', 'missing']) }),
    () => ({ secretKeyRef: keySelector(draft, ['binary', 'binary', 'missing']) }),
  ];
  const name = chance.pick(names);
  return chance.oneIn(3) ? { name, value: chance.pick(texts) } : { name, valueFrom: chance.pick(sources)() };
}

export async function addEnvironment(draft: Draft, { path }: DraftContainer): Promise<void> {
  const { chance } = draft;
  for (const one of draft.times([0, 2, 4, 8], () => variable(draft))) await draft.append([...path, 'env'], one);
  const source = () => ({
    [chance.pick(['configMapRef', 'secretRef'])]: chance.oneIn(5)
      ? { name: 'missing', optional: true }
      : { name: draft.pick(['a', 'b', 'empty'], ['missing', 'binary']) },
    ...draft.some(2, { prefix: ['P_', '1', 'a.b-', ''] }),
  });
  for (const one of draft.times([0, 0, 1, 2], source)) await draft.append([...path, 'envFrom'], one);
  await draft.sprinkle(path, 2, { args: [draft.times([1, 3, 6], () => chance.pick(texts))] });
  await draft.sprinkle(path, 6, {
    workingDir: ['/home', '/new/directory', '/data', '/home/', '/', draft.pick(['/$(A)'], ['relative', '/etc/passwd'])],
    stdin: [true],
    stdinOnce: [true],
  });
  await draft.sprinkle(path, 15, { tty: [true] });
}
