import { afterAll, expect, test } from 'vitest';
import { factsOf } from './facts.ts';
import { createNamespace, removeObject } from './kinds.ts';
import { readRecordings } from './recording.ts';
import { startSkiff } from './servers.ts';
import { Session } from './session.ts';

const skiff = await startSkiff(true);
afterAll(() => skiff[Symbol.asyncDispose]());
const prepared = new Set<string>();

test.for(readRecordings(`${import.meta.dirname}/regressions.jsonl`))(
  '$title',
  async ({ kind: id, requests, expected }) => {
    const kind = skiff.kinds.find((one) => one.id === id);
    if (!kind) throw new Error(`${id} is not served`);
    if (!prepared.has(id)) await createNamespace(skiff.connection, kind);
    prepared.add(id);
    await removeObject(skiff.connection, kind);
    const session = new Session(skiff.connection);
    let facts: ReadonlyMap<string, string> = new Map();
    for (const request of requests) facts = factsOf(request, await session.send(request));
    expect(Object.fromEntries(Object.keys(expected).map((key) => [key, facts.get(key) ?? null]))).toEqual(expected);
  },
);
