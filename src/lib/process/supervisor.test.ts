import { spawn } from 'node:child_process';
import { expect, onTestFinished, test, vi } from 'vitest';
import { FakeClock } from '../async/clock.ts';
import { silent } from '../log.ts';
import { activityOf } from './process-view.ts';
import { Supervisor } from './supervisor.ts';

function setUp(given = {}) {
  const clock = new FakeClock(0);
  const world = { pid: 1, isWanted: true, answers: true, isKillable: true, states: 'SS', cpuShare: 0, ...given };
  const [starts, kills, causes]: [number[], number[], string[]] = [[], [], []];
  const launch = vi.fn(() => {
    world.pid = 1 + starts.length;
  });
  const probe = vi.fn(async () => world.answers || clock.sleep(5000).then(() => Promise.reject(new Error('timeout'))));
  const start = () => {
    starts.push(clock.now() / 1000);
    launch();
  };
  const kernel = {
    activityOf: () => ({ states: world.states, cpuMs: 1e6 + clock.now() * world.cpuShare }),
    killAll(pids: readonly number[]) {
      expect(pids).toEqual([world.pid]);
      kills.push(clock.now() / 1000);
      if (world.isKillable) world.pid = 0;
    },
  };
  const supervisor = new Supervisor(
    { name: 'daemon', isWanted: () => world.isWanted, find: () => world.pid || undefined, probe, start },
    { clock, log: silent, onFailure: (cause) => causes.push(cause), kernel },
  );
  const pass = (seconds: number) => clock.advance(1000 * seconds);
  const crash = () => {
    world.pid = 0;
    supervisor.exited('it crashed');
  };
  return { supervisor, clock, world, launch, probe, starts, kills, causes, pass, crash };
}

test('probes a healthy process every ten seconds, until it is stopped', async () => {
  const { supervisor, clock, probe, starts, kills, pass } = setUp();
  await pass(60);
  supervisor.stop();
  await pass(0);
  expect([probe.mock.calls.length, starts, kills, clock.pending]).toEqual([6, [], [], 0]);
});

test.for([
  ['asleep', 'SS', 0, [40]],
  ['stopped', 'TT', 0, [40]],
  ['spinning', 'SR', 1, [71]],
  ['spinning on many cores', 'RR', 8, [71]],
] as const)('replaces a silent process that is %s', async ([, states, cpuShare, times]) => {
  const { starts, kills, causes, pass } = setUp({ answers: false, states, cpuShare });
  await pass(80);
  expect([kills, starts]).toEqual([times, [times[0] + 1]]);
  expect(causes).toEqual(['it was killed after 30 s without an answer']);
});

test.for([
  ['gets a twentieth of a core', 'SR', 0.05],
  ['waits for a disk', 'SD', 0],
  ['is in a debugger', 'tt', 0],
  ['cannot be examined', '', 0],
] as const)('spares for ten minutes a silent process that %s', async ([, states, cpuShare]) => {
  const { starts, kills, pass } = setUp({ answers: false, states, cpuShare });
  await pass(600);
  expect([kills, starts]).toEqual([[], []]);
});

test('an answer clears the time without one', async () => {
  const { world, kills, pass } = setUp();
  for (let i = 0; i < 10; i++) {
    world.answers = !world.answers;
    await pass(20);
  }
  expect(kills).toEqual([]);
});

test('the successor of a hung process has twice as long', async () => {
  const { kills, pass } = setUp({ answers: false });
  await pass(120);
  expect(kills).toEqual([40, 111]);
});

test('starts no second process beside one that SIGKILL has not ended', async () => {
  const { world, starts, kills, pass } = setUp({ answers: false, isKillable: false });
  await pass(90);
  expect([kills, starts]).toEqual([[40], []]);
  world.pid = 0;
  await pass(2);
  expect(starts).toHaveLength(1);
});

test('finds an exit that nobody reports', async () => {
  const { starts, causes, pass } = setUp({ pid: 0 });
  await pass(30);
  expect([starts, causes]).toEqual([[10], ['it is gone']]);
});

test('backs off while starts fail, and forgets that after a minute of answers', async () => {
  const { launch, starts, causes, pass, crash } = setUp();
  for (let i = 0; i < 8; i++) launch.mockImplementationOnce(() => expect.fail('no space'));
  crash();
  await pass(160);
  crash();
  await pass(0);
  expect(starts).toEqual([0, 0.5, 1.5, 3.5, 7.5, 15.5, 31.5, 61.5, 91.5, 160]);
  expect(causes).toEqual(['it crashed', ...Array(8).fill('no space'), 'it crashed']);
});

test.for([{ pid: 9 }, { isWanted: false }])('starts nothing after %j during the backoff', async (change) => {
  const { world, starts, pass, crash } = setUp();
  for (const _ of [1, 2]) {
    crash();
    await pass(0.1);
  }
  Object.assign(world, change);
  await pass(60);
  expect(starts).toEqual([0]);
});

test('only the planned exit is no failure', async () => {
  const { supervisor, starts, causes, pass, crash } = setUp();
  supervisor.expectExit();
  for (const _ of [1, 2]) {
    crash();
    await pass(1);
  }
  expect([starts, causes]).toEqual([[0, 1], ['it crashed']]);
});

test.runIf(process.platform === 'linux')('reads the activity of a real process', async () => {
  const child = spawn('sh', ['-c', 'while :; do :; done']);
  onTestFinished(() => void child.kill('SIGKILL'));
  const activity = () => activityOf(child.pid ?? 0);
  await expect.poll(activity).toEqual({ states: 'R', cpuMs: expect.toSatisfy((ms) => ms >= 20) });
  child.kill('SIGSTOP');
  await expect.poll(() => activity().states).toBe('T');
  child.kill('SIGKILL');
  await expect.poll(() => activity().states).toBe('');
});
