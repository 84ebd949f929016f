import { expect, it } from 'vitest';
import { FakeClock } from '../../../lib/async/clock.ts';
import { container, instance, pod, runtime, START, sandbox } from '../container/fixtures.testing.ts';
import { Terminator } from './terminator.ts';

/** Containers exit `exitAfter` seconds after the stop signal. */
function setUp(exitAfter: number) {
  const clock = new FakeClock(START);
  const calls: string[] = [];
  const note = (what: string) => void calls.push(`${(clock.now() - START) / 1000}s ${what}`);
  const cri = {
    execSync: () => Promise.reject(new Error('unused')),
    signalContainer(id: string, signal: number, grace: number) {
      note(`${id} signal ${signal}`);
      return clock.sleep(Math.min(grace, exitAfter) * 1000);
    },
    stopPodSandbox: async (id: string) => note(id),
    stopContainer(id: string, grace: number) {
      note(`${id} grace ${grace}`);
      return clock.sleep(Math.min(grace, exitAfter) * 1000);
    },
  };
  return { clock, calls, terminator: new Terminator({ cri, clock, recorder: { event() {} }, hostIPs: () => [] }) };
}

it.each([
  ['in reverse order', 1, ['0s main grace 8', '1s second grace 7', '2s first grace 6', '3s s0']],
  ['within one grace period', 99, ['0s main grace 8', '8s second grace 2', '8s first grace 2', '10s s0']],
])('stops sidecars %s', async (_, exitAfter, expected) => {
  const { clock, calls, terminator } = setUp(exitAfter);
  const initContainers = ['first', 'second'].map((name) => container(name, { restartPolicy: 'Always' }));
  const containers = [container('main')];
  const running = [...initContainers, ...containers].map((c) => instance(c, 'running', { id: c.name }));
  void terminator.killPod(pod({ initContainers, containers, terminationGracePeriodSeconds: 8 }), runtime(running));
  await clock.advance(60_000);
  expect(calls).toEqual(expected);
});

it.each([
  ['main', '0s main grace 8'],
  ['earlier', '3s main grace 5'],
])('skips the preStop hook of only the instance in preStopDone: %s', async (preStopDone, expected) => {
  const { clock, calls, terminator } = setUp(0);
  const containers = [container('main', { lifecycle: { preStop: { sleep: { seconds: 3 } } } })];
  const annotations = { 'control.skiff.dev/main': JSON.stringify({ preStopDone }) };
  const running = containers.map((c) => instance(c, 'running', { id: c.name }));
  void terminator.killPod(pod({ containers, terminationGracePeriodSeconds: 8 }, { annotations }), runtime(running));
  await clock.advance(60_000);
  expect(calls[0]).toBe(expected);
});

it('does not stop a sandbox again for its removal', async () => {
  const { calls, terminator } = setUp(0);
  const stopped = runtime([]);
  await terminator.killPod(pod({ containers: [container('main')] }), stopped);
  await terminator.stopSandbox(stopped.uid, 's0');
  expect(calls).toEqual(['0s s0']);
});

it('stops each dead sandbox once, unless a container still runs in it', async () => {
  const { calls, terminator } = setUp(0);
  const state = runtime(
    [instance(container('a'), 'running', { sandboxId: 'used' })],
    [sandbox(), sandbox({ id: 'used', ready: false }), sandbox({ id: 'dead', ready: false })],
  );
  await terminator.releaseDeadSandboxes(state);
  await terminator.releaseDeadSandboxes(state);
  expect(calls).toEqual(['0s dead']);
});

it.each([
  ['SIGQUIT', 3],
  ['rtmin+3', 37],
])('sends the annotated signal %s, and kills after the grace period', async (name, number) => {
  const { clock, calls, terminator } = setUp(99);
  const containers = [container('main')];
  const annotated = pod(
    { containers, terminationGracePeriodSeconds: 8 },
    { annotations: { 'stop-signal.skiff.dev/main': name } },
  );
  void terminator.killPod(annotated, runtime(containers.map((c) => instance(c, 'running', { id: c.name }))));
  await clock.advance(60_000);
  expect(calls).toEqual([`0s main signal ${number}`, '8s main grace 0', '8s s0']);
});

it.each([
  ['SIGUSR1', 10],
  ['SIGCLD', 17],
  ['SIGRTMAX-1', 63],
] as const)('sends the stopSignal %s, also when the grace period is shortened', async (stopSignal, number) => {
  const { clock, calls, terminator } = setUp(99);
  const main = container('main', { lifecycle: { stopSignal } });
  const state = runtime([instance(main, 'running', { id: 'main', stopSignal })]);
  void terminator.killPod(pod({ containers: [main], terminationGracePeriodSeconds: 30 }), state);
  await clock.advance(1000);
  void terminator.shortenGracePeriod(state, 2);
  await clock.advance(2000);
  expect(calls).toEqual([`0s main signal ${number}`, `1s main signal ${number}`, '3s main grace 0']);
});

it('runs the hooks ahead of the kill, once for each instance', async () => {
  const { clock, calls, terminator } = setUp(0);
  const main = container('main', { lifecycle: { preStop: { sleep: { seconds: 3 } } } });
  const hooked = pod({ containers: [main], terminationGracePeriodSeconds: 8 });
  const [first, next] = [runtime([instance(main, 'running', { id: 'a' })]), runtime([instance(main, 'running')])];
  void terminator.runHooks(hooked, first, 8);
  await clock.advance(1000);
  void terminator.runHooks(hooked, first, 8).then(() => terminator.killPod(hooked, first, 5));
  await clock.advance(9000);
  void terminator.killPod(hooked, next);
  await clock.advance(9000);
  expect(calls.filter((call) => call.includes('grace'))).toEqual([
    '3s a grace 5',
    `13s ${next.containers[0]?.id} grace 5`,
  ]);
});

it.each([
  [
    'fails',
    async () => ({ exitCode: 3, stdout: Buffer.from('secret'), stderr: Buffer.from('secret') }),
    'its command exited with 3',
  ],
  ['cannot be run', () => Promise.reject(new Error('exec: "secret": not found')), 'its command could not be run'],
  ['outlasts the grace period', () => new Promise<never>(() => {}), 'it did not end in time'],
])('reports a preStop hook that %s, without its command or output', async (_, execSync, why) => {
  const clock = new FakeClock(START);
  const warnings: string[] = [];
  const done = async () => {};
  const terminator = new Terminator({
    cri: { execSync, signalContainer: done, stopContainer: done, stopPodSandbox: done },
    clock,
    recorder: {
      event: (_, type, reason, message) => void (type === 'Warning' && warnings.push(`${reason}: ${message}`)),
    },
    hostIPs: () => [],
  });
  const main = container('main', { lifecycle: { preStop: { exec: { command: ['login', 'secret'] } } } });
  void terminator.killPod(
    pod({ containers: [main], terminationGracePeriodSeconds: 8 }),
    runtime([instance(main, 'running')]),
  );
  await clock.advance(60_000);
  expect(warnings).toEqual([`FailedPreStopHook: PreStopHook failed: ${why}`]);
});

it('gives the preStop hook of a pod without a grace period one second', async () => {
  const { clock, calls, terminator } = setUp(0);
  const main = container('main', { lifecycle: { preStop: { sleep: { seconds: 5 } } } });
  void terminator.killPod(
    pod({ containers: [main], terminationGracePeriodSeconds: 0 }),
    runtime([instance(main, 'running', { id: 'main' })]),
  );
  await clock.advance(60_000);
  expect(calls[0]).toBe('1s main grace 2');
});

it('stops sidecars without waiting for ephemeral containers', async () => {
  const { clock, calls, terminator } = setUp(3);
  const [side, debug] = [container('side', { restartPolicy: 'Always' }), container('debug')];
  const spec = { initContainers: [side], ephemeralContainers: [debug], terminationGracePeriodSeconds: 8 };
  void terminator.killPod(pod(spec), runtime([side, debug].map((c) => instance(c, 'running', { id: c.name }))));
  await clock.advance(60_000);
  expect(calls).toEqual(['0s debug grace 8', '0s side grace 8', '3s s0']);
});
