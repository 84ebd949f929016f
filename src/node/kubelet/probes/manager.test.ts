import { beforeEach, describe, expect, it, vi } from 'vitest';
import type { Container, Probe } from '../../../kube/api/core/v1.gen.ts';
import { FakeClock } from '../../../lib/async/clock.ts';
import { container, instance, pod, runtime } from '../container/fixtures.testing.ts';
import type { ProbeOutcome } from './handlers.ts';
import { ProbeManager, runProbe } from './manager.ts';

let clock: FakeClock;
let manager: ProbeManager;
let answers: Record<string, ProbeOutcome['result'] | Error>;
let asked: string[];
let told: string[];
let changes: number;
let takesMs: number;
let isPaused: boolean;

beforeEach(() => {
  clock = new FakeClock();
  answers = {};
  asked = [];
  told = [];
  changes = 0;
  takesMs = 0;
  isPaused = false;
  const recorder = {
    event: (_: unknown, type: string, reason: string, message: string) => told.push(`${type} ${reason} ${message}`),
    as: () => recorder,
  };
  manager = new ProbeManager({
    clock,
    random: () => 0.5,
    recorder,
    onChange: () => changes++,
    isPaused: async () => isPaused,
    run: async (probe) => {
      const name = probe.exec?.command?.[0] ?? '';
      asked.push(name);
      if (takesMs > 0) await clock.sleep(takesMs);
      const result = answers[name] ?? 'success';
      if (result instanceof Error) throw result;
      return { result, message: 'words' };
    },
  });
});

const probe = (name: string, more: Partial<Probe> = {}): Probe => ({
  exec: { command: [name] },
  periodSeconds: 10,
  failureThreshold: 3,
  ...more,
});

function start(more: Partial<Container>, startedAt = clock.now()): string {
  const c = container('a', more);
  const running = instance(c, 'running', { startedAt });
  manager.update(pod({ containers: [c] }), runtime([running]), ['10.0.0.5']);
  return running.id;
}

it('does not count the probes of a paused pod, nor one that the pause interrupts', async () => {
  const strict = probe('check', { failureThreshold: 1 });
  const id = start({ livenessProbe: strict, readinessProbe: strict });
  await clock.advance(25_000);
  takesMs = 1000;
  await clock.advance(5500);
  [isPaused, answers.check, asked] = [true, 'failure', []];
  await clock.advance(60_000);
  expect([manager.liveness(id), manager.readiness(id), asked, told]).toEqual([true, true, [], []]);
  isPaused = false;
  await clock.advance(11_000);
  expect([manager.liveness(id), manager.readiness(id)]).toEqual([false, false]);
});

describe('readiness', () => {
  it('is false until the first success, after the initial delay', async () => {
    const id = start({ readinessProbe: probe('ready', { initialDelaySeconds: 5 }) });
    expect(manager.readiness(id)).toBe(false);
    await clock.advance(4_999);
    expect(asked).toEqual([]);
    await clock.advance(1);
    expect(manager.readiness(id)).toBe(true);
    expect(changes).toBe(1);
  });

  it('is probed again after a probe has thrown', async () => {
    answers.ready = new Error('broken');
    const id = start({ readinessProbe: probe('ready') });
    await clock.advance(0);
    expect(told).toEqual(['Warning Unhealthy Readiness probe errored and resulted in unknown state: broken']);
    answers.ready = 'success';
    await clock.advance(10_000);
    expect(manager.readiness(id)).toBe(true);
  });

  it('becomes false after failureThreshold failures, and recovers', async () => {
    const id = start({ readinessProbe: probe('ready') });
    await clock.advance(0);
    answers.ready = 'failure';
    await clock.advance(20_000);
    expect(manager.readiness(id)).toBe(true);
    await clock.advance(10_000);
    expect(manager.readiness(id)).toBe(false);
    expect(told).toEqual(Array(3).fill('Warning Unhealthy Readiness probe failed: words'));
    answers.ready = 'success';
    await clock.advance(10_000);
    expect(manager.readiness(id)).toBe(true);
  });

  it('needs successThreshold consecutive successes', async () => {
    const id = start({ readinessProbe: probe('ready', { successThreshold: 2 }) });
    await clock.advance(0);
    expect(manager.readiness(id)).toBe(false);
    await clock.advance(10_000);
    expect(manager.readiness(id)).toBe(true);
  });

  it('does not wait a period for a server that listens just after its start', async () => {
    answers.ready = 'failure';
    const id = start({ readinessProbe: probe('ready', { periodSeconds: 60 }) });
    await clock.advance(300);
    answers.ready = 'success';
    await clock.advance(700);
    expect(manager.readiness(id)).toBe(true);
    await clock.advance(59_999);
    expect(asked.length).toBe(2);
  });

  it.each([
    [0, 3],
    [5, 1],
  ])('with an initial delay of %i s, is asked %i times in its first period', async (initialDelaySeconds, times) => {
    answers.ready = 'failure';
    start({ readinessProbe: probe('ready', { initialDelaySeconds }) });
    await clock.advance(initialDelaySeconds * 1000 + 9_999);
    expect(asked.length).toBe(times);
  });

  it.each([
    [5, 35],
    [15, 55],
  ])('with probes that time out after %i s, is lost after %i s', async (timeoutSeconds, seconds) => {
    const id = start({ readinessProbe: probe('ready', { timeoutSeconds }) });
    await clock.advance(0);
    [answers.ready, takesMs] = ['failure', timeoutSeconds * 1000];
    await clock.advance(seconds * 1000 - 1);
    expect(manager.readiness(id)).toBe(true);
    await clock.advance(1);
    expect(manager.readiness(id)).toBe(false);
  });

  it('is unknown for containers without the probe', () => {
    expect(manager.readiness(start({ livenessProbe: probe('live') }))).toBeUndefined();
  });
});

describe('liveness', () => {
  it('stops probing after it has failed', async () => {
    const id = start({ livenessProbe: probe('live', { failureThreshold: 2 }) });
    answers.live = 'failure';
    await clock.advance(60_000);
    expect(manager.liveness(id)).toBe(false);
    expect(asked.length).toBe(3);
  });

  it('stops probing while the pod terminates', async () => {
    start({ livenessProbe: probe('live'), readinessProbe: probe('ready') });
    await clock.advance(0);
    asked = [];
    manager.terminating('u1');
    await clock.advance(10_000);
    expect(asked).toEqual(['ready']);
  });
});

describe('startup', () => {
  it('keeps its result while the pod terminates', async () => {
    const id = start({ startupProbe: probe('up') });
    await clock.advance(0);
    manager.terminating('u1');
    expect(manager.startup(id)).toBe(true);
  });

  it('delays the other probes until it succeeds, then stops', async () => {
    const id = start({
      startupProbe: probe('up', { periodSeconds: 1, failureThreshold: 30 }),
      livenessProbe: probe('live'),
      readinessProbe: probe('ready'),
    });
    answers.up = 'failure';
    await clock.advance(5_000);
    expect(new Set(asked)).toEqual(new Set(['up']));
    expect(manager.startup(id)).toBeUndefined();
    answers.up = 'success';
    await clock.advance(1_000);
    expect(manager.startup(id)).toBe(true);
    asked = [];
    await clock.advance(10_000);
    expect(asked).not.toContain('up');
    expect(manager.readiness(id)).toBe(true);
  });

  it('stops probing after it has failed', async () => {
    const id = start({ startupProbe: probe('up', { periodSeconds: 1, failureThreshold: 2 }) });
    answers.up = 'failure';
    await clock.advance(60_000);
    expect(manager.startup(id)).toBe(false);
    expect(asked.length).toBe(3);
  });
});

describe('the time to start', () => {
  const late = () => clock.now() - 60_000;
  it.each<[string, Partial<Container>, number, (() => number)?]>([
    ['a default liveness probe', { livenessProbe: probe('x') }, 31],
    ['an initial delay', { livenessProbe: probe('x', { initialDelaySeconds: 30 }) }, 61],
    ['failureThreshold 1', { livenessProbe: probe('x', { failureThreshold: 1 }) }, 11],
    ['a startup probe', { startupProbe: probe('x', { periodSeconds: 30, failureThreshold: 2 }) }, 61],
    ['liveness after startup', { startupProbe: probe('up', { periodSeconds: 5 }), livenessProbe: probe('x') }, 36],
    ['a restart of the agent', { livenessProbe: probe('x') }, 36, late],
  ])('is the most that Kubernetes gives, with %s', async (_, probes, seconds, startedAt) => {
    answers.x = 'failure';
    const id = start(probes, startedAt?.());
    const isKilled = () => manager.liveness(id) === false || manager.startup(id) === false;
    await clock.advance(seconds * 1000 - 1);
    expect(isKilled()).toBe(false);
    await clock.advance(1);
    expect(isKilled()).toBe(true);
  });

  it('spares a container that answers at the last moment, and is given once', async () => {
    answers.x = 'failure';
    const id = start({ livenessProbe: probe('x') });
    await clock.advance(30_999);
    answers.x = 'success';
    await clock.advance(1);
    answers.x = 'failure';
    await clock.advance(29_999);
    expect(manager.liveness(id)).toBe(true);
    await clock.advance(1);
    expect(manager.liveness(id)).toBe(false);
  });
});

it('leaves no timers behind when the container has ended', async () => {
  start({ livenessProbe: probe('live'), readinessProbe: probe('ready') });
  await clock.advance(0);
  expect(clock.pending).toBeGreaterThan(0);
  manager.update(pod(), runtime([]), []);
  expect(clock.pending).toBe(0);
});

it('spreads the first probes of containers that ran before the agent', async () => {
  start({ livenessProbe: probe('live') }, clock.now() - 60_000);
  await clock.advance(4_999);
  expect(asked).toEqual([]);
  await clock.advance(1);
  expect(asked).toEqual(['live']);
});

describe('a container that ran before the agent was restarted', () => {
  function found(more: Partial<Container>, reported: { readonly ready: boolean; readonly started: boolean }): string {
    const c = container('a', more);
    const running = instance(c, 'running', { startedAt: clock.now() - 60_000 });
    const status = {
      name: 'a',
      image: '',
      imageID: '',
      restartCount: 0,
      state: {},
      lastState: {},
      containerID: `containerd://${running.id}`,
    };
    const before = pod({ containers: [c] }, {}, { containerStatuses: [{ ...status, ...reported }] });
    manager.update(before, runtime([running]), ['10.0.0.5']);
    return running.id;
  }

  it('keeps its readiness until a probe changes it', async () => {
    const ready = found({ readinessProbe: probe('ready') }, { ready: true, started: true });
    expect(manager.readiness(ready)).toBe(true);
    answers.ready = 'failure';
    await clock.advance(24_999);
    expect(manager.readiness(ready)).toBe(true);
    await clock.advance(1);
    expect(manager.readiness(ready)).toBe(false);
    expect(manager.readiness(found({ readinessProbe: probe('x') }, { ready: false, started: true }))).toBe(false);
  });

  it('stays started without another startup probe', async () => {
    const id = found({ startupProbe: probe('up'), readinessProbe: probe('ready') }, { ready: false, started: true });
    expect(manager.startup(id)).toBe(true);
    await clock.advance(10_000);
    expect(asked).toEqual(['ready']);
    expect(manager.readiness(id)).toBe(true);
  });
});

it('does not count probes that the runtime could not run', async () => {
  const id = start({ livenessProbe: probe('live'), readinessProbe: probe('ready') });
  await clock.advance(0);
  answers = { live: 'unknown', ready: 'unknown' };
  await clock.advance(100_000);
  expect([manager.liveness(id), manager.readiness(id)]).toEqual([true, true]);
});

it('expands variables in the command of an exec probe', async () => {
  const commands: (readonly string[])[] = [];
  const run = runProbe(
    {
      version: vi.fn(),
      execSync: async (_, command) => {
        commands.push(command);
        return { exitCode: 0, stdout: Buffer.alloc(0), stderr: Buffer.alloc(0) };
      },
    },
    clock,
  );
  const c = container('a', { env: [{ name: 'PORT', value: '80' }] });
  const target = { pod: pod({ containers: [c] }), container: c, containerId: 'id', podIP: '10.0.0.5' };
  await run({ exec: { command: ['check', '$(PORT)', '$$(PORT)', '$(date)'] } }, target);
  expect(commands).toEqual([['check', '80', '$(PORT)', '$(date)']]);
});
