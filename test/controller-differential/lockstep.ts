/** Plays many sequences in one cluster, a round at a time, so that they share each wait for the controllers. */

import type { KubeObject, ResourceType } from '../../src/kube/api/machinery/resource.ts';
import type { Client } from '../../src/kube/client/client.ts';
import { InformerFactory } from '../../src/kube/client/informer.ts';
import type { Clock } from '../../src/lib/async/clock.ts';
import { silent } from '../../src/lib/log.ts';
import { kinds } from './kinds.ts';
import { Player } from './player.ts';
import { isCompared, SEQUENCE_LABEL, type Sequence } from './steps.ts';
import { type Dump, type Outcome, View } from './view.ts';

const CONCURRENT_SEQUENCES = 12;
/** A sequence with more changes in one round is in a loop, and the others no longer wait for it. */
const RESTLESS_CHANGES = 1000;

export interface Cluster extends AsyncDisposable {
  readonly isPeer: boolean;
  readonly client: Client;
  readonly clock: Clock;
  /** Resolves when the controllers have nothing left to do. `changes` counts what the watches have shown. */
  settle(changes: () => number): Promise<void>;
}

export interface Game {
  readonly sequence: Sequence;
  readonly namespace: string;
  /** The time to which the steps refer. */
  readonly epoch: number;
  /** The cluster holds these objects already, and the game begins by observing the sequence's `handover` round. */
  readonly from?: Dump;
}

export interface Played {
  /** By round. Null where nothing is compared. */
  readonly outcomes: readonly (Outcome | null)[];
  readonly dump: Dump | undefined;
}

export async function playAll(cluster: Cluster, games: readonly Game[]): Promise<Played[]> {
  const { clock } = cluster;
  const tables = games.map((game) => new Table(game));
  const views = new Map(tables.map(({ view }) => [view.namespace, view]));
  let changes = 0;
  const informers = watch(cluster, (object, isGone) => {
    const view = views.get(object.metadata.namespace ?? object.metadata.labels?.[SEQUENCE_LABEL] ?? '');
    if (view?.observe(object, isGone) && view.changes < RESTLESS_CHANGES) changes++;
  });
  try {
    await informers.waitForSync();
    for (let open = tables; open.length > 0; open = open.filter((table) => !table.isOver)) {
      const queue = open.values();
      const lane = async () => {
        for (const table of queue) await table.play(cluster);
      };
      await Promise.all(Array.from({ length: CONCURRENT_SEQUENCES }, lane));
      await cluster.settle(() => changes);
      for (const table of open) table.endRound(clock.now());
    }
    return tables.map(({ outcomes, dump }) => ({ outcomes, dump }));
  } finally {
    informers.stop();
  }
}

/** The progress of one game. */
class Table {
  readonly view: View;
  readonly outcomes: (Outcome | null)[];
  dump: Dump | undefined;
  readonly #game: Game;
  #responses: number[] = [];

  constructor(game: Game) {
    this.#game = game;
    this.view = new View(game.namespace, game.epoch, game.from?.aliases);
    this.outcomes = Array.from({ length: game.from ? game.sequence.handover : 0 }, () => null);
  }

  get isOver(): boolean {
    return this.outcomes.length >= this.#game.sequence.rounds.length || this.view.changes >= RESTLESS_CHANGES;
  }

  async play({ client, isPeer }: Cluster): Promise<void> {
    const { sequence, epoch, from } = this.#game;
    const round = this.outcomes.length;
    const isHandover = from !== undefined && round === sequence.handover;
    // The responses and extremes of a round that is not compared count for the next.
    if (isHandover || this.outcomes.at(-1) !== null) {
      this.view.beginRound();
      this.#responses = [];
    }
    if (isHandover) return;
    const player = new Player(client, this.view, epoch, round);
    for (const step of sequence.rounds[round] ?? [])
      this.#responses.push(step.do === 'resync' && !isPeer ? 200 : await player.play(step));
  }

  endRound(now: number): void {
    const { rounds, handover } = this.#game.sequence;
    const round = this.outcomes.length;
    this.outcomes.push(isCompared(rounds, round) ? this.view.outcome(this.#responses) : null);
    if (round === handover) this.dump = this.view.dump(now);
  }
}

function watch({ client, clock }: Cluster, observe: (object: KubeObject, isGone: boolean) => void): InformerFactory {
  const informers = new InformerFactory(client, { clock, log: silent });
  for (const type of Object.values<ResourceType>(kinds)) {
    informers.informer(type).addHandler({
      onAdd: (object) => observe(object, false),
      onUpdate: (_, object) => observe(object, false),
      onDelete: (object) => observe(object, true),
    });
  }
  informers.start();
  return informers;
}
