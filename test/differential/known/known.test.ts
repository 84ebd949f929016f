import { afterAll, assert, expect, test } from 'vitest';
import type { Facts } from '../facts.ts';
import { judge, known } from '../judge.ts';
import { type Recording, readRecordings } from '../recording.ts';
import { startReplay } from '../replay.ts';
import { isKnownLine, knownLines } from '../surface.ts';
import { causesMissed } from './near-misses.ts';
import { type Context, type Known, REORDERED } from './rule.ts';

const examples = readRecordings(`${import.meta.dirname}/examples.jsonl`);
const servers = {
  34: await startReplay(false, 34),
  36: await startReplay(true, 36),
  37: await startReplay(false, 37),
  38: await startReplay(false, 38),
};
afterAll(() => Promise.all(Object.values(servers).map(({ stop }) => stop())));

function edited(facts: Facts, changes: Recording['expected']): Facts {
  const all = Object.entries({ ...Object.fromEntries(facts), ...changes });
  return new Map(all.flatMap(([key, value]) => (value === null ? [] : [[key, value] as const])));
}

const otherError = { 'error other': 'Invalid', 'message other': 'Invalid value' };

function* nearMisses(
  { request, peer, skiff, before }: Context,
  rule: Known,
): Generator<readonly [string, Partial<Context>]> {
  yield ['another request', { request: { method: 'GET', path: '/api/v1/secrets' } }];
  yield ['another code', { skiff: edited(skiff, { code: skiff.has('reason') ? '503' : '202' }) }];
  if (skiff.has('reason')) yield ["another error of Skiff's", { skiff: edited(skiff, otherError) }];
  if (peer.has('reason')) yield ["another error of the peer's", { peer: edited(peer, otherError) }];
  if (before.has(REORDERED)) yield ['managers in one order', { before: edited(before, { [REORDERED]: null }) }];
  if (request.path.endsWith('/resize')) yield ['a pod that had the field already', { before: peer }];
  if (rule.skiff && peer.get('code') === '422' && skiff.keys().some((key) => key.includes('[')))
    yield [
      'an error at another item',
      { skiff: new Map(skiff.entries().map(([key, value]) => [key.replace('[', '[9'), value])) },
    ];
  if (skiff.has('reason')) yield ['another reason', { skiff: edited(skiff, { reason: 'Gone' }) }];
  yield ['another warning', { skiff: edited(skiff, { 'warning other': 'sent' }) }];
  const isAccepted = !skiff.has('reason');
  // Where the peer refuses, nothing shows that a fact is missing from Skiff's response.
  for (const [key, value] of isAccepted && peer.has('reason') ? skiff : [])
    if (key.startsWith('object ') && /^"[^"]/.test(value))
      yield [`no ${key}`, { skiff: edited(skiff, { [key]: null }) }];
  for (const [, name, miss] of causesMissed.filter(([words]) => rule.reason.includes(words)))
    yield [
      name,
      {
        request: miss.request ? JSON.parse(JSON.stringify(request).replaceAll(...miss.request)) : request,
        peer: edited(peer, { ...miss.both, ...miss.peer }),
        skiff: edited(skiff, { ...miss.both, ...miss.skiff }),
        before: edited(before, miss.before ?? {}),
        ...(miss.written && { written: miss.written }),
      },
    ];
  for (const key of new Set([...peer.keys(), ...skiff.keys(), 'object other'])) {
    const isOwnError = rule.skiff && key.startsWith('message') && skiff.has(key) && skiff.get(key) !== peer.get(key);
    if (
      (isAccepted && !/^(reason|error|message)/.test(key)) ||
      isOwnError ||
      (key.startsWith('error') && skiff.has(key))
    )
      yield [`a wrong ${key}`, { skiff: edited(skiff, { [key]: 'wrong' }) }];
  }
}

test.for(known)('$reason', async (rule) => {
  const example = examples.find(({ title }) => title === rule.reason);
  const request = example?.requests.at(-1);
  assert(example && request, 'examples.jsonl needs a line with this title');
  const minor = rule.since === 37 || rule.since === 38 ? rule.since : rule.removed ? 34 : 36;
  const { facts: skiff, before } = await servers[minor].play(example);
  const peer = edited(example.expected.code === skiff.get('code') ? skiff : new Map(), example.expected);
  // Whether the peer has its managers in another order depends on the second of each write.
  const order = { [REORDERED]: rule.reason.startsWith('Field managers are sorted') ? 'true' : null };
  const context = { request, peer, skiff, before: edited(before, order), written: example.requests.slice(0, -1) };
  const { reasons, difference } = judge(context, minor);
  expect(difference?.isWording ? undefined : difference).toBeUndefined();
  expect(reasons).toContain(rule.reason);
  for (const [name, miss] of nearMisses(context, rule))
    expect.soft(judge({ ...context, ...miss }, minor).difference?.isWording, name).toBe(false);
});

test.for(causesMissed)('the near miss of "%s" with %s belongs to one rule', ([words]) => {
  expect(known.filter(({ reason }) => reason.includes(words))).toHaveLength(1);
});

test('an apply in JSON may have a key of over 1,024 characters, which the generator avoids', async () => {
  const key = 'a'.repeat(1025);
  const request = {
    method: 'PATCH',
    path: '/apis/differential.example.com/v1/blobs/subject?fieldManager=a',
    contentType: 'application/apply-patch+yaml',
    body: {
      apiVersion: 'differential.example.com/v1',
      kind: 'Blob',
      metadata: { name: 'subject' },
      spec: { [key]: 1 },
    },
  };
  const { facts } = await servers[36].play({
    title: '',
    kind: 'blobs-differential-v1',
    requests: [request],
    expected: {},
  });
  expect(facts.get(`object spec.${key}`)).toBe('1');
});

test.for(knownLines)('the surface may have "%s", and no other value', (line) => {
  expect(isKnownLine(line)).toBe(true);
  expect(isKnownLine(line.replace(/\S+ in Skiff/, '"wrong" in Skiff'))).toBe(false);
});
