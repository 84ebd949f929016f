import { expect, test } from 'vitest';
import { type ContainerControl, controlAnnotation } from '../../../kube/api/contracts/container-control.ts';
import { HOLD_ANNOTATION } from '../../../kube/api/contracts/node-stopped.ts';
import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import { podStatus } from '../pods/status.ts';
import { computePodActions } from './actions.ts';
import { containerControl, skipsBackoff } from './control.ts';
import { container, instance, pod, runtime, START, sandbox } from './fixtures.testing.ts';
import type { RuntimePod } from './state.ts';

const a = container('a');
const controlled = (restartPolicy: Pod['spec']['restartPolicy'], control: ContainerControl, status?: Pod['status']) =>
  pod({ restartPolicy }, { annotations: { [controlAnnotation('a')]: JSON.stringify(control) } }, status);
const statusOf = (of: Pod, state: RuntimePod | undefined) =>
  podStatus({
    pod: of,
    runtime: state,
    waiting: new Map(),
    started: () => undefined,
    ready: () => undefined,
    hostIPs: [],
    terminal: false,
    now: START,
  });

function outcome(of: Pod, state: RuntimePod | undefined): string {
  const { kill, start } = computePodActions(of, state, { liveness: () => undefined, startup: () => undefined });
  return [statusOf(of, state).phase, ...kill.map(() => 'kill'), ...start.map(() => 'start')].join(' ');
}

const running = (restartCount = 0) => runtime([instance(a, 'running', { restartCount })]);
const exited = (exitCode: number, reason = '', ready = true) =>
  runtime([instance(a, 'exited', { exitCode, reason })], [sandbox({ ready })]);

test.each<[Pod['spec']['restartPolicy'], ContainerControl, RuntimePod | undefined, string]>([
  ['Always', { stop: 'now' }, running(), 'Running kill'],
  ['Always', { stop: 'after-exit' }, running(), 'Running'],
  ['Always', { stop: 'after-exit' }, exited(0), 'Running'],
  ['Never', { stop: 'now' }, exited(143, '', false), 'Running'],
  ['Always', { stop: 'now' }, undefined, 'Pending'],
  ['Never', { minRestartCount: 1 }, running(), 'Running kill start'],
  ['Never', { minRestartCount: 1 }, exited(0, '', false), 'Running start'],
  ['Never', { minRestartCount: 1 }, running(1), 'Running'],
  ['OnFailure', { stopOnFailure: true }, exited(1), 'Running'],
  ['OnFailure', { stopOnFailure: true }, exited(0), 'Succeeded'],
  ['OnFailure', { stopOnFailure: true }, exited(255, 'Unknown', false), 'Running start'],
  ['OnFailure', { stopOnFailure: true, minRestartCount: 1 }, exited(1, '', false), 'Running start'],
  ['OnFailure', { maxRestarts: 0 }, exited(1), 'Running'],
  ['OnFailure', { maxRestarts: 1 }, exited(1), 'Running start'],
  ['Never', {}, exited(1), 'Failed'],
])('restartPolicy %s with %j (case %#)', (policy, control, state, expected) =>
  expect(outcome(controlled(policy, control), state)).toBe(expected),
);

test.each<[ContainerControl, RuntimePod, string, number | undefined]>([
  [{ stop: 'now' }, exited(143), 'Running', 143],
  [{ stopOnFailure: true }, exited(3), 'Running', 3],
  [{ stopOnFailure: true }, running(), 'Running start', undefined],
  [{ minRestartCount: 1 }, exited(0), 'Pending start', undefined],
])('after the runtime has lost a container with %j (case %#)', (control, state, expected, exitCode) => {
  let current = controlled('OnFailure', control, statusOf(controlled('OnFailure', control), state));
  for (let sync = 0; sync < 2; sync++) current = { ...current, status: statusOf(current, undefined) };
  expect(outcome(current, undefined)).toBe(expected);
  expect(current.status.containerStatuses?.[0]?.state.terminated?.exitCode).toBe(exitCode);
});

test('the annotation has no effect on an init container', () => {
  const annotations = { [controlAnnotation('guard')]: '{"deferCommand":true}', [controlAnnotation('a')]: '{}' };
  const of = pod({ initContainers: [container('guard')] }, { annotations });
  expect([containerControl(of, 'guard'), containerControl(of, 'a')]).toEqual([undefined, {}]);
});

test("a pending start lifts another container's backoff only for its first run in a new sandbox", () => {
  const skips = (sandboxId: string) => {
    const other = instance(container('b'), 'exited', { sandboxId });
    return skipsBackoff(controlled('Always', { minRestartCount: 1 }), runtime([other, instance(a, 'exited')]), other);
  };
  expect([skips('earlier'), skips('s0')]).toEqual([true, false]);
});

test.each<[string, RuntimePod | undefined]>([
  ['a stop', undefined],
  ['a power cut', exited(255, 'Unknown', false)],
])('a pod that asks for it stays after %s of its node, and can be started again', (_, state) => {
  const before = statusOf(controlled('Never', {}), running());
  const holding = (control: ContainerControl, status: Pod['status']) => {
    const annotations = { [controlAnnotation('a')]: JSON.stringify(control), [HOLD_ANNOTATION]: 'true' };
    return pod({ restartPolicy: 'Never' }, { annotations }, status);
  };
  let status = before;
  for (let sync = 0; sync < 2; sync++) status = statusOf(holding({}, status), state);
  expect(outcome(controlled('Never', {}, before), state)).toBe('Failed');
  expect(outcome(holding({}, status), state)).toBe('Running');
  expect(outcome(holding({ minRestartCount: 1 }, status), state)).toMatch(/ start$/);
  expect(outcome(holding({}, before), exited(1))).toBe('Failed');
});
