import fc from 'fast-check';
import { expect, test } from 'vitest';
import { testSeed } from '../../../test/support/seed.ts';
import { FakeClock } from '../async/clock.ts';
import { type Claim, MAX_UPLOAD_BYTES, MAX_WAIT_MS, MemoryBudget, type Tenant } from './memory-budget.ts';

const KIB = 1024;
const [BUFFERS, WORK] = [1024 * KIB, 400 * KIB];
const ORDINARY = (BUFFERS * 3) / 4;
const user = (name: string): Tenant => ({ name, isPrivileged: false });
const [jane, joe] = [user('jane'), user('joe')];
const admin: Tenant = { name: 'admin', isPrivileged: true };
const tenants = [jane, joe, user('jim'), admin];

function setUp() {
  const clock = new FakeClock();
  const budget = new MemoryBudget({ bufferBytes: BUFFERS, workBytes: WORK }, clock);
  const hold = (tenant: Tenant, bytes: number, isRefusable = false) => {
    const claim = Object.assign(budget.open(tenant), { isRefusable });
    claim.add(bytes);
    return claim;
  };
  return { clock, budget, hold };
}

const step = fc.record({
  action: fc.constantFrom(
    'open',
    'open',
    'child',
    'add',
    'add',
    'overhead',
    'retain',
    'release',
    'work',
    'small work',
    'finish',
    'close',
  ),
  pick: fc.nat(50),
  bytes: fc.oneof(fc.integer({ min: 1, max: 16 * KIB }), fc.integer({ min: 1, max: 400 * KIB })),
});

test('any sequence keeps the limits, spares small tenants, cannot deadlock and leaks nothing', async () => {
  const shared = Array.from({ length: 5 }, (_, i) => ({ bytes: (i + 1) * 40 * KIB }));
  let evictions = 0;
  const property = fc.asyncProperty(fc.array(step, { maxLength: 150, size: 'max' }), async (steps) => {
    const { budget } = setUp();
    const claims: Claim[] = [];
    const worked = new Set<Claim>();
    const waits: Promise<void>[] = [];
    const sum = (of: readonly Tenant[]) => of.reduce((bytes, tenant) => bytes + budget.bytesOf(tenant), 0);
    const equalShare = (ORDINARY * 15) / 16 / tenants.length;
    const add = (claim: Claim) => {
      const evict = claim.evict.bind(claim);
      claim.evict = () => {
        evictions++;
        expect(budget.bytesOf(claim.tenant)).toBeGreaterThan(equalShare);
        if (claim.tenant === admin) expect(budget.bytesOf(admin)).toBeGreaterThan(((BUFFERS - ORDINARY) * 15) / 16);
        evict();
      };
      claims.push(claim);
    };
    for (const { action, pick, bytes } of steps) {
      const claim = claims[pick % claims.length];
      const object = shared[bytes % shared.length] ?? { bytes };
      const before = budget.bufferedBytes;
      if (!claim || action === 'open')
        add(Object.assign(budget.open(tenants[pick % 4] ?? jane), { isRefusable: bytes % 2 === 0 }));
      else if (action === 'child') add(claim.child());
      else if (action === 'add') claim.add(bytes);
      else if (action === 'overhead') claim.setBuffered(bytes);
      else if (action === 'retain') claim.retain(object, object.bytes);
      else if (action === 'release') claim.release(object);
      else if (action === 'finish') claim.finishWork();
      else if (action === 'close') claim.close();
      else if (!worked.has(claim)) {
        worked.add(claim);
        if (action === 'work') waits.push(claim.startWork(bytes));
        else claim.startSmallWork(bytes);
      }
      expect(budget.bufferedBytes).toBe(sum(tenants));
      expect(budget.workBytes).toBeLessThanOrEqual(WORK);
      // Growth leaves the buffers too full only if the large tenants have nothing that could be evicted.
      if (budget.bufferedBytes > before && action !== 'small work' && sum(tenants.slice(0, 3)) > ORDINARY) {
        const isLarge = (tenant: Tenant) => tenant !== admin && budget.bytesOf(tenant) > ORDINARY / open(claims);
        expect(claims.filter(({ isEvictable, tenant }) => isEvictable && isLarge(tenant))).toEqual([]);
      }
    }
    // No timer runs, so only finished work can end a wait.
    for (const _ of worked) for (const claim of claims) claim.finishWork();
    expect(claims.filter(({ isWaiting }) => isWaiting)).toEqual([]);
    await Promise.all(waits);
    for (const claim of claims) claim.close();
    expect([budget.bufferedBytes, budget.workBytes]).toEqual([0, 0]);
  });
  await fc.assert(property, { seed: testSeed(), numRuns: 150 });
  expect(evictions).toBeGreaterThan(100);
});

/** The number of tenants with an open claim. */
const open = (claims: readonly Claim[]) =>
  new Set(claims.filter((claim) => !claim.isClosed).map(({ tenant }) => tenant)).size;

test('a tenant uses what is free, and gives way until another has as much', () => {
  const { budget, hold } = setUp();
  for (let i = 0; i < 200; i++) hold(jane, 8 * KIB);
  expect(budget.bytesOf(jane)).toBeGreaterThan(ORDINARY * 0.9);
  for (let i = 0; i < 200; i++) hold(joe, 8 * KIB);
  for (const tenant of [jane, joe]) expect(budget.bytesOf(tenant)).toBeGreaterThan(ORDINARY * 0.45);
  expect(hold(admin, 240 * KIB).isClosed).toBe(false);
});

test('a new request is refused before a started one of its size is evicted', () => {
  const { hold } = setUp();
  const uploads = Array.from({ length: 5 }, () => hold(jane, 250 * KIB, true));
  expect(uploads.map(({ isClosed }) => isClosed)).toEqual([false, false, false, true, true]);
});

test("a tenant's uploads are limited however large the budget is", () => {
  const budget = new MemoryBudget({ bufferBytes: 100 * MAX_UPLOAD_BYTES, workBytes: WORK }, new FakeClock());
  const upload = (tenant: Tenant) => {
    const claim = budget.open(tenant);
    claim.addUpload(MAX_UPLOAD_BYTES / 2);
    return claim;
  };
  const claims = [jane, jane, jane, joe].map(upload);
  expect(claims.map(({ isClosed }) => isClosed)).toEqual([false, false, true, false]);
  claims[0]?.close();
  void claims[1]?.startWork(1);
  expect([jane, jane, jane].map((tenant) => upload(tenant).isClosed)).toEqual([false, false, true]);
});

test('a connection goes only after its requests', () => {
  const { hold } = setUp();
  const connection = hold(jane, 500 * KIB);
  const order: string[] = [];
  const request = connection.child();
  request.add(KIB);
  connection.onEvicted = () => order.push('connection');
  request.onEvicted = () => order.push('request');
  hold(joe, 300 * KIB);
  expect(order).toEqual(['request', 'connection']);
});

test("one tenant's work leaves room for another's, which then goes before the first one's queue", async () => {
  const { budget, clock } = setUp();
  const work = (tenant: Tenant) => {
    const claim = budget.open(tenant);
    void claim.startWork(10 * WORK);
    return claim;
  };
  const claims = [jane, jane, jane, joe, user('jim'), admin].map(work);
  const waiting = () => claims.map(({ isWaiting }) => Number(isWaiting));
  expect(waiting()).toEqual([0, 1, 1, 0, 1, 0]);
  claims[0]?.finishWork();
  expect(waiting()).toEqual([0, 1, 1, 0, 0, 0]);
  await clock.advance(MAX_WAIT_MS);
  expect(claims.map(({ isClosed }) => Number(isClosed))).toEqual([0, 1, 1, 0, 0, 0]);
});
