/** Exits, restarts, probes and hooks. */

import { CALL } from '../images.ts';
import type { Draft, DraftContainer } from './draft.ts';
import { texts } from './environment.ts';

/** A busy machine must not decide a probe's result. */
const PATIENT = { periodSeconds: 1, timeoutSeconds: 30, failureThreshold: 1000 };
/** An exec costs as much as half a container. */
const EXEC_PERIOD = 4;

function httpGet(draft: Draft, { port, words }: DraftContainer, paths: readonly string[]) {
  const header = (name: string, value: string) => ({ name, value });
  if (!words.includes(`serve=${port}`)) words.push(`serve=${port}`);
  const httpHeaders = [
    [header('x-key', 'a'), header('X-KEY', 'b c')],
    [header('Host', 'a.example'), header('accept', '')],
    [header('user-agent', 'mine'), header('Accept', 'text/plain')],
    [header('host', 'a.example:8'), header('User-Agent', ''), header('Connection', 'keep-alive')],
  ];
  return { port: draft.pick([port, port, 'web']), path: draft.pick(paths), ...draft.some(2, { httpHeaders }) };
}

const goodPaths = [
  '/',
  '',
  'healthz',
  '/a?b=c d&e=é',
  '/a b',
  '/a%2Fb',
  '/a#b',
  '//a/../b',
  '?q',
  '/é',
  '/204',
  '/302',
  '/304',
  '/a|b[c]',
  '/100%',
];

function probe(draft: Draft, container: DraftContainer, passes: boolean) {
  const { chance } = draft;
  if (chance.oneIn(5))
    return {
      ...PATIENT,
      periodSeconds: EXEC_PERIOD,
      exec: { command: [CALL, passes ? '0' : '3', chance.pick(texts), '$(B)'] },
    };
  const get = httpGet(draft, container, passes ? goodPaths : ['/404', '/503']);
  if (chance.oneIn(4)) return { ...PATIENT, tcpSocket: { port: passes ? get.port : container.port + 9 } };
  return { ...PATIENT, httpGet: { ...get, ...(!passes && chance.oneIn(4) && { port: 'missing' }) } };
}

async function addProbes(draft: Draft, container: DraftContainer, id: string): Promise<void> {
  const { chance } = draft;
  const { path, port, words } = container;
  if (chance.oneIn(5)) {
    const passes = !chance.oneIn(3);
    if ((await draft.set([...path, 'readinessProbe'], probe(draft, container, passes))) && !passes)
      words.push('unready');
  }
  for (const field of ['livenessProbe', 'startupProbe'])
    if (chance.oneIn(10)) await draft.set([...path, field], probe(draft, container, true));
  if (chance.oneIn(25) && !draft.get(...path, 'startupProbe') && !draft.get(...path, 'readinessProbe')) {
    const fatal = {
      ...PATIENT,
      failureThreshold: 4,
      tcpSocket: { port },
      ...draft.some(2, { terminationGracePeriodSeconds: [7] }),
    };
    if (!(await draft.set([...path, chance.pick(['livenessProbe', 'startupProbe'])], fatal))) return;
    words.push('doomed', `once=${id}-${container.name}`, ...(words.includes(`serve=${port}`) ? [] : [`serve=${port}`]));
  }
}

async function addHooks(draft: Draft, container: DraftContainer): Promise<void> {
  const { chance } = draft;
  const path = [...container.path, 'lifecycle'];
  const exec = (status: string) => ({ exec: { command: [CALL, status, 'secret', chance.pick(texts)] } });
  if (chance.oneIn(12))
    await draft.set([...path, 'postStart'], draft.pick<object>([exec('0'), { sleep: { seconds: 1 } }], [exec('1')]));
  if (!chance.oneIn(7) || container.words.includes('doomed')) return;
  const hooks = [
    () => exec('0'),
    () => exec('1'),
    () => ({ exec: { command: ['/missing'] } }),
    () => ({ sleep: { seconds: chance.pick([0, 1]) } }),
    () => ({ httpGet: httpGet(draft, container, [...goodPaths, '/503']) }),
    () => ({ httpGet: { port: container.port + 9 } }),
    () => ({ tcpSocket: { port: container.port } }),
    () => exec(Number(draft.get('spec', 'terminationGracePeriodSeconds') ?? 30) < 5 ? 'hang' : '0'),
  ];
  await draft.set([...path, 'preStop'], chance.pick(hooks)());
}

export async function addPodLifecycle(draft: Draft): Promise<void> {
  await draft.sprinkle(['spec'], 2, { restartPolicy: ['Never', 'Never', 'OnFailure'] });
  await draft.sprinkle(['spec'], 3, { terminationGracePeriodSeconds: [0, 1, 3, 4, 60, 2_147_483_647] });
}

export async function addLifecycle(draft: Draft, container: DraftContainer, id: string): Promise<void> {
  const { chance } = draft;
  const { name, path, port, role, words } = container;
  const restartPolicy = draft.get('spec', 'restartPolicy') ?? 'Always';
  const code = chance.pick([1, 2, 128, 137, 255]);
  const once = `once=${id}-${name}`;
  if (role === 'init') words.push(`exit=${draft.pick([0], [code])}`);
  else if (role === 'main' && restartPolicy !== 'Always' && chance.oneIn(2))
    words.push(...(chance.oneIn(2) ? ['exit=0'] : [`exit=${code}`, ...(restartPolicy === 'Never' ? [] : [once])]));
  else if (chance.oneIn(14)) words.push(`exit=${chance.pick([0, code])}`, once);
  else if (role === 'main' && chance.oneIn(50)) words.push(`exit=${code}`);

  const ports = [
    { name: 'web', containerPort: port },
    ...draft.times([0, 0, 1, 2], (i) => ({
      containerPort: port + 1,
      protocol: ['UDP', 'TCP'][i],
      ...draft.some(2, { hostPort: [port + 1, port + 2], hostIP: ['127.0.0.1', '0.0.0.0', '::1'] }),
    })),
  ];
  if (!(await draft.set([...path, 'ports'], ports))) await draft.set([...path, 'ports'], ports.slice(0, 1));
  if (!words.some((word) => word.startsWith('exit='))) {
    await addProbes(draft, container, id);
    await addHooks(draft, container);
  }
  const mayIgnore = Number(draft.get('spec', 'terminationGracePeriodSeconds') ?? 30) < 5;
  if (chance.oneIn(3)) words.push(`term=${chance.pick([143, 1, mayIgnore ? 'ignore' : 0])}`);
  if (chance.oneIn(4)) words.push(`message=${chance.pick(['short', 'long', 'binary'])}`);
  if (chance.oneIn(4)) words.push(chance.pick(['wide', 'wide', 'silent']));
  await draft.sprinkle(path, 4, { terminationMessagePolicy: ['FallbackToLogsOnError'] });
  await draft.sprinkle(path, 10, {
    terminationMessagePath: ['/message', '/var/log/end', '/data/message', '/dev//end'],
  });
}
