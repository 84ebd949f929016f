/** Plays many cases at once on a new node. */

import { availableParallelism, totalmem } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Event, events, type Pod, pods } from '../../src/kube/api/core/v1.gen.ts';
import { allContainers } from '../../src/kube/api/helpers/pod-containers.ts';
import { podTotals } from '../../src/kube/api/helpers/pod-resources.ts';
import { Informer } from '../../src/kube/client/informer.ts';
import { quantityMillis, quantityUnits } from '../../src/kube/schema/scalars/quantity.ts';
import { realClock } from '../../src/lib/async/clock.ts';
import { getOrCreate } from '../../src/lib/collections/get-or-create.ts';
import { silent } from '../../src/lib/log.ts';
import type { Case, Observation } from './case.ts';
import { Game, type Watched } from './game.ts';
import { type Kubelet, startNode } from './node.ts';
import { setbacksOf } from './setbacks.ts';

/** The peer learns of a container's exit by a relist every second. */
const QUIET_MS = { peer: 2500, skiff: 700 };

export interface Pace {
  /** How many pods run at once. */
  readonly parallel: number;
  /** Multiplies the time for which a pod must be quiet. */
  readonly patience: number;
}

function needsOf({ pod }: Case) {
  const stored: Pod = JSON.parse(JSON.stringify(pod, (_, value) => value ?? undefined));
  const requests = podTotals(stored.spec, 'requests');
  const ports = allContainers(stored).flatMap(({ ports = [] }) => ports.flatMap(({ hostPort }) => hostPort || []));
  const share = Math.max(
    quantityMillis(requests.cpu) / 1000 / availableParallelism(),
    quantityUnits(requests.memory) / totalmem(),
  );
  // A pod that exceeds the node is rejected whatever else runs.
  return { share: share > 1 ? 0 : share, ports };
}

/** Whether a pod would be admitted does not depend on the others that happen to run. */
function fits(next: Case, running: readonly Case[]): boolean {
  const [own, others] = [needsOf(next), running.map(needsOf)];
  const share = others.reduce((sum, other) => sum + other.share, own.share);
  return (
    others.length === 0 || (share < 0.9 && !others.some(({ ports }) => ports.some((port) => own.ports.includes(port))))
  );
}

export async function playAll(kubelet: Kubelet, cases: readonly Case[], pace: Pace): Promise<Map<string, Observation>> {
  await using node = await startNode(kubelet);
  const dependencies = { clock: realClock, log: silent };
  const podInformer = new Informer<Pod>(node.client.resource(pods), {}, dependencies);
  const eventInformer = new Informer<Event>(node.client.resource(events), {}, dependencies);
  const setbacks = new Map<string | undefined, string[]>();
  podInformer.addHandler({
    onUpdate(before, after) {
      for (const setback of setbacksOf(before, after))
        getOrCreate(setbacks, after.metadata.namespace, () => []).push(setback);
    },
  });
  using stack = new DisposableStack();
  for (const informer of [podInformer, eventInformer]) {
    informer.start();
    stack.defer(() => informer.stop());
    await informer.hasSynced;
  }
  const watched: Watched = {
    pod: (namespace) => podInformer.store.list(namespace)[0],
    events: (namespace) =>
      eventInformer.store.list(namespace).filter(({ involvedObject }) => involvedObject.kind === 'Pod'),
  };
  const observations = new Map<Case, Omit<Observation, 'events'>>();
  const running = new Map<Case, Promise<unknown>>();
  const waiting = [...cases];
  while (waiting.length > 0 || running.size > 0) {
    const index = running.size < pace.parallel ? waiting.findIndex((one) => fits(one, [...running.keys()])) : -1;
    const [next] = index < 0 ? [] : waiting.splice(index, 1);
    if (!next) {
      await Promise.race(running.values());
      continue;
    }
    const played = new Game(node, watched, next, QUIET_MS[kubelet] * pace.patience)
      .play()
      .then(
        (observation) => observations.set(next, observation),
        (error: unknown) => console.error(`cannot play ${next.id} on ${kubelet}:`, error),
      )
      .finally(() => running.delete(next));
    running.set(next, played);
    // A burst of starts would delay every one of them.
    await sleep(100);
  }
  for (let seen = -1; seen !== eventInformer.store.list().length; await sleep(2 * QUIET_MS[kubelet] * pace.patience))
    seen = eventInformer.store.list().length;
  const eventsOf = ({ namespace }: Case) =>
    watched
      .events(namespace)
      .map(({ type, reason, message, count, involvedObject }) => ({ type, reason, message, count, involvedObject }));
  return new Map(
    [...observations].map(([played, seen]) => [
      played.id,
      { ...seen, events: eventsOf(played), setbacks: setbacks.get(played.namespace) },
    ]),
  );
}
