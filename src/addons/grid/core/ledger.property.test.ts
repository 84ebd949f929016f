import fc from 'fast-check';
import { expect, test } from 'vitest';
import { testSeed } from '../../../../test/support/seed.ts';
import { Dispatcher } from './dispatcher.ts';
import { isBatchEvent, type TaskEvent } from './events.ts';
import { Ledger, type LedgerRules } from './ledger.ts';
import type { Task } from './quorum.ts';

const DEADLINE_MS = 600_000;
const options = { seed: testSeed(20_260_225), numRuns: 300 };

/** A batch with a clock, whose "journal" is a list. An output is its own checksum. */
class World {
  readonly events: TaskEvent[] = [];
  readonly rules: LedgerRules;
  now = 1e12;
  ledger: Ledger;
  dispatcher: Dispatcher;

  constructor(rules: Omit<LedgerRules, 'deadlineMs'>) {
    this.rules = { ...rules, deadlineMs: DEADLINE_MS };
    [this.ledger, this.dispatcher] = this.replay();
  }

  replay(): [Ledger, Dispatcher] {
    const ledger = new Ledger(this.rules, (event) => this.events.push(event));
    const dispatcher = new Dispatcher(ledger);
    for (const event of JSON.parse(JSON.stringify(this.events))) ledger.apply(event);
    return [ledger, dispatcher];
  }

  ask(account: string): Task | undefined {
    return this.dispatcher.next(account, 1, this.now);
  }

  finish(task: Task, sha256: string): void {
    this.ledger.upload(task, { offset: 0, size: 0, sha256 });
    const same = this.ledger
      .tasksOf(task.unit)
      .filter((one) => one.state === 'returned' && one.output?.sha256 === sha256);
    this.ledger.complete(task, same);
  }

  pass(ms: number): void {
    this.now += ms;
    this.ledger.expire(this.now, 1000);
  }

  /** Lets the accounts work until the batch ends or nothing more can happen. */
  drain(accounts: readonly string[], act: (task: Task) => void): void {
    for (let round = 0; round < 500 && !this.ledger.finished; round++) {
      for (const account of accounts) for (let task = this.ask(account); task; task = this.ask(account)) act(task);
      this.pass(DEADLINE_MS / 4);
    }
  }
}

const truth = ({ unit }: Task) => `right-${unit}`;
const names = ['a', 'b', 'c', 'd', 'liar-1', 'liar-2'];
const step = fc.record({
  action: fc.constantFrom('ask', 'ask', 'ask', 'finish', 'finish', 'finish', 'error', 'wait', 'revoke', 'restart'),
  account: fc.constantFrom(...names),
  pick: fc.nat(50),
});
const steps = fc.array(step, { maxLength: 150, size: 'max' });
const rules = (maxFailures: fc.Arbitrary<number>) =>
  fc.record({ units: fc.integer({ min: 1, max: 8 }), quorum: fc.integer({ min: 2, max: 4 }), maxFailures });

/**
 * Dishonest accounts collude, but are fewer than a quorum. Tasks are picked among all ever sent, so reports can be late
 * or duplicated.
 */
function play(
  world: World,
  script: readonly (typeof step extends fc.Arbitrary<infer T> ? T : never)[],
  check = () => {},
) {
  const sent: Task[] = [];
  const lies = (account: string) => account === 'liar-1' || (account === 'liar-2' && world.rules.quorum > 2);
  for (const { action, account, pick } of script) {
    const picked = sent.at(-1 - (pick % 6));
    const task =
      picked && (world.ledger.tasksOf(picked.unit)[picked.attempt] ?? { ...picked, state: 'dropped' as const });
    if (action === 'ask') sent.push(...[world.ask(account)].filter((one) => one !== undefined));
    if (action === 'finish' && task) world.finish(task, lies(task.account) ? 'wrong' : truth(task));
    if (action === 'error' && task) world.ledger.fail(task, 'error', 'crashed');
    if (action === 'wait') world.pass((pick * DEADLINE_MS) / 60);
    if (action === 'revoke' && pick < 15) world.ledger.revoke(account);
    if (action === 'restart') [world.ledger, world.dispatcher] = world.replay();
    check();
  }
}

test('no unit has two live tasks of one account, or more tasks than its limits allow', () => {
  fc.assert(
    fc.property(rules(fc.integer({ min: 1, max: 5 })), steps, (given, script) => {
      const world = new World(given);
      play(world, script, () => {
        for (let unit = 0; unit < given.units; unit++) {
          const tasks = world.ledger.tasksOf(unit);
          const live = tasks.filter(({ state }) => state === 'running' || state === 'returned');
          if (new Set(live.map(({ account }) => account)).size !== live.length) throw new Error('an account has two');
          if (tasks.filter(({ state }) => state !== 'revoked').length >= given.quorum + given.maxFailures)
            throw new Error('too many tasks');
        }
      });
      expect([...world.ledger.running].every(({ deadline }) => deadline > world.now)).toBe(true);
    }),
    options,
  );
});

test('honest accounts finish every unit with the right answer after any sequence of events', () => {
  fc.assert(
    fc.property(rules(fc.constant(200)), steps, (given, script) => {
      const world = new World(given);
      play(world, script);
      world.drain(names.slice(0, given.quorum), (task) => world.finish(task, truth(task)));
      const { units, participants } = world.ledger;
      expect(units).toMatchObject(Array.from({ length: given.units }, (_, unit) => ({ sha256: `right-${unit}` })));
      expect(participants.get('liar-1')?.credit ?? 0).toBe(0);
      expect([...participants.values()].reduce((sum, { credit }) => sum + credit, 0)).toBe(given.units * given.quorum);
      for (const name of names.slice(0, 4)) expect(participants.get(name)?.invalid ?? 0).toBe(0);
    }),
    options,
  );
});

test('replaying the events gives the same state', () => {
  const state = ({ units, participants, running, wanted, disputed, recentErrors, validated, failed }: Ledger) => ({
    units,
    participants,
    running,
    wanted,
    disputed,
    recentErrors,
    validated,
    failed,
  });
  fc.assert(
    fc.property(rules(fc.integer({ min: 1, max: 5 })), steps, (given, script) => {
      const world = new World(given);
      play(world, script);
      expect(world.events.every(isBatchEvent)).toBe(true);
      expect(state(world.replay()[0])).toEqual(state(world.ledger));
    }),
    { ...options, numRuns: 100 },
  );
});

test('a program that always fails ends the batch, with any number of accounts', () => {
  fc.assert(
    fc.property(rules(fc.integer({ min: 1, max: 5 })), fc.integer({ min: 1, max: 6 }), (given, count) => {
      const world = new World(given);
      world.drain(names.slice(0, count), (task) => world.ledger.fail(task, 'error', 'crashed'));
      expect(world.ledger.units).toEqual(Array(given.units).fill('crashed'));
    }),
    { ...options, numRuns: 50 },
  );
});

test('throttles a failing account, which cannot fail units that an active account has not tried', () => {
  const world = new World({ units: 50, quorum: 1, maxFailures: 2 });
  const slow = world.ask('honest');
  const breakAll = () => {
    let count = 0;
    for (let task = world.ask('broken'); task; task = world.ask('broken'), count++)
      world.ledger.fail(task, 'error', '');
    return count;
  };
  expect(breakAll()).toBe(3);
  for (let i = 0; i < 200; i++) {
    // The honest account stays busy with one task for longer than the other needs to fail all.
    world.now += 120_000;
    world.ledger.participant('honest').lastAssigned = world.now;
    expect(breakAll()).toBe(i < 46 ? 1 : 0);
  }
  if (slow) world.finish(slow, truth(slow));
  world.drain(['honest'], (task) => world.finish(task, truth(task)));
  expect(world.ledger).toMatchObject({ validated: 50, failed: 0 });
});

test('a task is reissued after its deadline, and its late result is refused', () => {
  const world = new World({ units: 1, quorum: 1, maxFailures: 5 });
  const late = world.ask('a');
  world.pass(DEADLINE_MS - 1);
  expect(world.ask('b')).toBeUndefined();
  world.pass(1);
  expect(world.ask('b')).toMatchObject({ unit: 0, attempt: 1 });
  if (late) world.finish(late, 'late');
  expect(world.ledger.validated).toBe(0);
  expect(world.ledger.participants.get('a')).toMatchObject({ timeouts: 1, credit: 0 });
});

test('outputs that never agree fail the unit', () => {
  const world = new World({ units: 1, quorum: 2, maxFailures: 3 });
  world.drain(names, (task) => world.finish(task, task.account));
  expect(world.ledger.units).toEqual(['the outputs disagree']);
  expect(world.ledger.participants.size).toBe(4);
});
