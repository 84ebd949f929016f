import { describe, expect, it } from 'vitest';
import type { Pod, PodStatus } from '../../../kube/api/core/v1.gen.ts';
import { container, instance, pod, runtime, START, sandbox } from '../container/fixtures.testing.ts';
import type { RuntimeContainer } from '../container/state.ts';
import { podStatus, type StatusInput } from './status.ts';

const a = container('a');
const b = container('b');
const one = container('one');
const side = container('side', { restartPolicy: 'Always' });

function status(p: Pod, containers: RuntimeContainer[] | undefined, more: Partial<StatusInput> = {}): PodStatus {
  return podStatus({
    pod: p,
    runtime: containers && runtime(containers),
    waiting: new Map(),
    started: () => undefined,
    ready: () => undefined,
    hostIPs: ['192.168.1.1'],
    terminal: false,
    now: START + 60_000,
    ...more,
  });
}

const conditions = (s: PodStatus) =>
  Object.fromEntries(
    (s.conditions ?? []).map((c) => [c.type, [c.status, c.reason, c.message].filter(Boolean).join(' ')]),
  );
const exited = (c: typeof a, exitCode: number) => instance(c, 'exited', { exitCode });

it('a running ephemeral container is neither started nor ready', () => {
  const debugged = pod({ containers: [a], ephemeralContainers: [b] });
  const [debug] = status(debugged, [instance(a, 'running'), instance(b, 'running')]).ephemeralContainerStatuses ?? [];
  expect(debug).toMatchObject({ state: { running: {} }, ready: false });
  expect(debug).not.toHaveProperty('started');
});

describe('the phase', () => {
  const spec = (restartPolicy: 'Always' | 'Never' | 'OnFailure') =>
    pod({ restartPolicy, initContainers: [one], containers: [a, b] });
  const done = exited(one, 0);
  it.each<[string, Pod, RuntimeContainer[] | undefined, string]>([
    ['nothing yet', spec('Always'), undefined, 'Pending'],
    ['initializing', spec('Always'), [instance(one, 'running')], 'Pending'],
    ['an init container failed permanently', spec('Never'), [exited(one, 1)], 'Failed'],
    ['an init container will restart', spec('OnFailure'), [exited(one, 1)], 'Pending'],
    ['one of two has started', spec('Always'), [instance(a, 'running'), done], 'Pending'],
    ['both run', spec('Always'), [instance(a, 'running'), instance(b, 'running'), done], 'Running'],
    ['one ended', spec('Never'), [instance(a, 'running'), exited(b, 1), done], 'Running'],
    ['both succeeded', spec('Never'), [exited(a, 0), exited(b, 0), done], 'Succeeded'],
    ['one failed', spec('Never'), [exited(a, 0), exited(b, 1), done], 'Failed'],
    ['one will restart', spec('OnFailure'), [exited(a, 0), exited(b, 1), done], 'Running'],
    ['all will start again', spec('Always'), [exited(a, 0), exited(b, 0), done], 'Running'],
  ])('%s', (_, p, containers, phase) => expect(status(p, containers).phase).toBe(phase));

  it.each([
    ['Never', 0, 'Succeeded'],
    ['Never', 1, 'Failed'],
    ['OnFailure', 0, 'Succeeded'],
    ['OnFailure', 1, 'Running'],
  ] as const)(
    'under pod policy Always, with container policy %s and exit code %i, is %s',
    (restartPolicy, code, phase) => {
      const own = container('a', { restartPolicy });
      expect(status(pod({ containers: [own] }), [exited(own, code)]).phase).toBe(phase);
    },
  );

  it('is Failed behind a failed init container, while later containers stay Waiting', () => {
    const s = status(pod({ restartPolicy: 'Never', initContainers: [one, b] }), [exited(one, 1)], { terminal: true });
    const waiting = { waiting: { reason: 'PodInitializing' } };
    expect([s.phase, s.initContainerStatuses?.[1]?.state, s.containerStatuses?.[0]?.state]).toEqual([
      'Failed',
      waiting,
      waiting,
    ]);
  });

  it('becomes terminal only after sidecars have exited', () => {
    const p = pod({ restartPolicy: 'Never', initContainers: [side] });
    expect(status(p, [exited(a, 0), instance(side, 'running')]).phase).toBe('Running');
    expect(status(p, [exited(a, 0), exited(side, 137)], { terminal: true }).phase).toBe('Succeeded');
  });

  it('stays Pending behind a failed init container until its sidecars have exited', () => {
    const p = pod({ restartPolicy: 'Never', initContainers: [side, one] });
    expect(status(p, [exited(one, 1), instance(side, 'running')]).phase).toBe('Pending');
    expect(status(p, [exited(one, 1), exited(side, 0)]).phase).toBe('Failed');
  });

  it('stays Succeeded whatever reason the node has to end the pod', () => {
    const p = pod({ restartPolicy: 'Never' }, {}, { phase: 'Succeeded' });
    const { phase, reason } = status(p, [exited(a, 0)], { terminal: true, failed: { reason: 'Evicted', message: '' } });
    expect([phase, reason]).toEqual(['Succeeded', undefined]);
  });

  it('of an evicted pod goes from Running to Failed, also if its containers exit with 0', () => {
    const p = pod({ restartPolicy: 'Never' }, {}, { phase: 'Running' });
    const failed = { reason: 'Evicted', message: '' };
    const stopping = status(p, [exited(a, 0)], { failed });
    const stopped = status({ ...p, status: stopping }, [exited(a, 0)], { failed, terminal: true });
    expect([stopping.phase, stopped.phase, stopped.reason]).toEqual(['Running', 'Failed', 'Evicted']);
  });

  it('never leaves a terminal phase', () => {
    expect(status(pod({}, {}, { phase: 'Failed', reason: 'Evicted' }), []).phase).toBe('Failed');
  });

  it('of a pod that was deleted before it started is Failed, its containers unknown', () => {
    const s = status(pod(), undefined, { terminal: true });
    expect(s.phase).toBe('Failed');
    expect(s.containerStatuses?.[0]?.state.terminated).toMatchObject({
      exitCode: 137,
      reason: 'ContainerStatusUnknown',
    });
  });
});

describe('containers', () => {
  it('wait with ContainerCreating, or PodInitializing behind init containers', () => {
    const waiting = (s: PodStatus) => s.containerStatuses?.[0]?.state.waiting?.reason;
    expect(waiting(status(pod(), undefined))).toBe('ContainerCreating');
    expect(waiting(status(pod({ initContainers: [one] }), [instance(one, 'running')]))).toBe('PodInitializing');
  });

  it('that wait for a restart have their last termination in lastState', () => {
    const why = { reason: 'CrashLoopBackOff', message: 'back-off 10s' };
    const s = status(pod(), [exited(a, 3)], { waiting: new Map([['a', why]]) });
    expect(s.containerStatuses?.[0]).toMatchObject({
      state: { waiting: why },
      lastState: { terminated: { exitCode: 3, reason: 'Error' } },
      ready: false,
    });
  });

  it('that run have the previous termination in lastState', () => {
    const s = status(pod(), [instance(a, 'running', { restartCount: 2 }), exited(a, 1)]);
    expect(s.containerStatuses?.[0]).toMatchObject({
      state: { running: {} },
      lastState: { terminated: { exitCode: 1 } },
      restartCount: 2,
      ready: true,
      started: true,
    });
  });

  it('are not ready until their probes succeed', () => {
    const probed = container('a', { readinessProbe: { exec: {} }, startupProbe: { exec: {} } });
    const p = pod({ containers: [probed] });
    const of = (started?: boolean, ready?: boolean) =>
      status(p, [instance(probed, 'running')], { started: () => started, ready: () => ready }).containerStatuses?.[0];
    expect(of(false, true)).toMatchObject({ started: false, ready: false });
    expect(of(true, undefined)).toMatchObject({ started: true, ready: false });
    expect(of(true, true)).toMatchObject({ started: true, ready: true });
  });
});

describe('conditions', () => {
  it('of a pod that starts', () => {
    expect(conditions(status(pod({ initContainers: [one] }), undefined))).toEqual({
      PodReadyToStartContainers: 'False',
      Initialized: 'False ContainersNotInitialized containers with incomplete status: [one]',
      Ready: 'False ContainersNotReady containers with unready status: [a]',
      ContainersReady: 'False ContainersNotReady containers with unready status: [a]',
      PodScheduled: 'True',
    });
  });

  it('of a pod with an unmet readiness gate', () => {
    const p = pod({ readinessGates: [{ conditionType: 'example.com/gate' }] });
    expect(conditions(status(p, [instance(a, 'running')]))).toMatchObject({
      ContainersReady: 'True',
      Ready:
        'False ReadinessGatesNotReady corresponding condition of pod readiness gate "example.com/gate" does not exist.',
    });
  });

  it('are not ready as soon as the node ends the pod', () => {
    const ending = status(pod(), [instance(a, 'running')], { failed: { reason: 'DeadlineExceeded', message: '' } });
    expect(ending.phase).toBe('Running');
    expect(conditions(ending)).toMatchObject({ Ready: 'False PodFailed', ContainersReady: 'False PodFailed' });
  });

  it('report PodCompleted for a completed pod', () => {
    expect(conditions(status(pod({ restartPolicy: 'Never' }), [exited(a, 0)]))).toMatchObject({
      Initialized: 'True PodCompleted',
      Ready: 'False PodCompleted',
      ContainersReady: 'False PodCompleted',
    });
  });

  it('keep their time until they change', () => {
    const before = status(pod(), [instance(a, 'running')]);
    const later = status(pod({}, {}, before), [instance(a, 'running')], { now: START + 120_000 });
    expect(later.conditions).toEqual(before.conditions);
  });
});

it('keeps addresses when the sandbox has gone, and reports those of the host', () => {
  const before = status(pod(), [instance(a, 'running')]);
  expect(before).toMatchObject({ podIP: '10.0.0.5', hostIP: '192.168.1.1', qosClass: 'BestEffort' });
  const after = podStatus({
    pod: pod({}, {}, before),
    runtime: runtime([exited(a, 0)], [sandbox({ ready: false, ips: [] })]),
    waiting: new Map(),
    started: () => undefined,
    ready: () => undefined,
    hostIPs: ['192.168.1.1'],
    terminal: true,
    now: START,
  });
  expect(after.podIPs).toEqual([{ ip: '10.0.0.5' }]);
});

it('drops the address of a pod that waits for a new sandbox', () => {
  const waiting = pod({}, {}, { podIP: '10.0.0.5', podIPs: [{ ip: '10.0.0.5' }] });
  expect(status(waiting, undefined).podIP).toBeUndefined();
  expect(status(waiting, undefined, { terminal: true }).podIP).toBe('10.0.0.5');
});

it("shares 12 KiB of termination messages among a pod's containers, and bounds waiting messages", () => {
  const containers = Array.from({ length: 12 }, (_, i) => container(`c${i}`));
  const exits = containers.map((c) => instance(c, 'exited', { message: 'é'.repeat(2048) }));
  const waiting = new Map([['c0', { reason: 'CreateContainerError', message: 'x'.repeat(1_000_000) }]]);
  const [first, second] = status(pod({ containers }), exits, { waiting }).containerStatuses ?? [];
  expect([first?.lastState.terminated?.message, second?.state.terminated?.message]).toEqual(
    Array(2).fill('é'.repeat(512)),
  );
  expect(first?.state.waiting?.message).toHaveLength(8192);
});

it('keeps the status of a rejected pod after an agent restart', () => {
  const p = pod({ initContainers: [one], containers: [a] });
  const failed = { reason: 'Evicted', message: 'Pod was rejected: The node had condition: [DiskPressure]. ' };
  const rejected = status(p, undefined, { rejected: true, failed, terminal: true });
  expect(rejected).toMatchObject({ phase: 'Failed', ...failed });
  expect(status({ ...p, status: rejected }, undefined, { terminal: true })).toEqual(rejected);
});

describe('a pod that was running when its node was stopped', () => {
  const restarted = (p: Pod, before: RuntimeContainer[], now?: RuntimeContainer[]) =>
    status({ ...p, status: status(p, before) }, now);
  const never = pod({ restartPolicy: 'Never', initContainers: [one] });

  it.each([
    ['init', [instance(one, 'running')]],
    ['main', [instance(a, 'running'), exited(one, 0)]],
  ])('is a DisruptionTarget if its %s container may not run again', (_, before) => {
    const first = restarted(never, before);
    const last = status({ ...never, status: first }, undefined, { terminal: true });
    for (const s of [first, last])
      expect([s.phase, conditions(s).DisruptionTarget]).toEqual(['Failed', expect.stringMatching(/^True NodeStopped/)]);
  });

  it('is none if it runs again, or has failed by itself', () => {
    const running = [instance(a, 'running'), exited(one, 0)];
    for (const s of [restarted(pod(), running), restarted(never, running, [exited(a, 1), exited(one, 0)])])
      expect(conditions(s)).not.toHaveProperty('DisruptionTarget');
  });
});

describe.each([false, true])('with terminal=%s', (terminal) => {
  it.each(['none', 'init', 'all'])('the work grows linearly with the containers, of which %s have run', (which) => {
    const readsFor = (length: number) => {
      let reads = 0;
      const counted = <T>(list: T[]) =>
        new Proxy(list, {
          get(target, key) {
            reads++;
            return Reflect.get(target, key);
          },
        });
      const many = (prefix: string) => counted(Array.from({ length }, (_, i) => container(`${prefix}${i}`)));
      const [initContainers, containers] = [many('i'), many('c')];
      const ran = [...(which === 'none' ? [] : initContainers), ...(which === 'all' ? containers : [])];
      const state = { ...runtime([]), containers: counted(ran.map((c) => exited(c, 0))) };
      const fresh = pod({ containers: [a] });
      const large = { ...fresh, spec: { ...fresh.spec, initContainers, containers } };
      const first = status(large, [], { runtime: state });
      const stored = { ...first, containerStatuses: counted([...(first.containerStatuses ?? [])]) };
      for (const now of [state, undefined]) status({ ...large, status: stored }, [], { runtime: now, terminal });
      return reads;
    };
    expect(readsFor(300)).toBeLessThan(11 * readsFor(30));
  });
});
