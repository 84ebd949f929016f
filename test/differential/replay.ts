import { type Facts, factsOf } from './facts.ts';
import { createNamespace, removeObject } from './kinds.ts';
import type { Recording } from './recording.ts';
import { startSkiff } from './servers.ts';
import { Session } from './session.ts';

/** Starts Skiff alone, to replay recordings without the peer. */
export async function startReplay(...options: Parameters<typeof startSkiff>) {
  const skiff = await startSkiff(...options);
  const prepared = new Set<string>();
  return {
    stop: () => skiff[Symbol.asyncDispose](),
    /** Returns the facts of the last response, and of the stored object before it. */
    async play({ kind: id, requests }: Recording) {
      const kind = skiff.kinds.find((one) => one.id === id);
      if (!kind) throw new Error(`${id} is not served`);
      if (!prepared.has(id)) await createNamespace(skiff.connection, kind);
      prepared.add(id);
      await removeObject(skiff.connection, kind);
      const session = new Session(skiff.connection);
      let facts: Facts = new Map();
      let before = facts;
      for (const request of requests) {
        if (facts.get('object kind') === JSON.stringify(kind.template.kind)) before = facts;
        facts = factsOf(request, await session.send(request));
      }
      return { facts, before };
    },
  };
}
