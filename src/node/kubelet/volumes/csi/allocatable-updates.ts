import { type CSIDriver, csidrivers } from '../../../../kube/api/storage/v1.gen.ts';
import type { Client } from '../../../../kube/client/client.ts';
import { Informer, type InformerDependencies } from '../../../../kube/client/informer.ts';
import type { Timer } from '../../../../lib/async/clock.ts';
import { MAX_TIMER_MS } from '../../../../lib/async/clock.ts';

/** Calls `update` every nodeAllocatableUpdatePeriodSeconds of a CSIDriver, while that is set. Returns a function that stops it. */
export function startAllocatableUpdates(
  { client, clock, log }: InformerDependencies & { readonly client: Client },
  driver: string,
  update: () => Promise<void>,
): () => void {
  let seconds: number | undefined;
  let timer: Timer | undefined;
  const schedule = () => {
    timer?.stop();
    if (seconds) timer = clock.after(Math.min(seconds * 1000, MAX_TIMER_MS), () => void run());
  };
  const run = async () => {
    await update();
    schedule();
  };
  const follow = (object?: CSIDriver) => {
    if (object?.spec.nodeAllocatableUpdatePeriodSeconds === seconds) return;
    seconds = object?.spec.nodeAllocatableUpdatePeriodSeconds;
    schedule();
  };
  const informer = new Informer(
    client.resource(csidrivers),
    { fieldSelector: `metadata.name=${driver}` },
    { clock, log },
  );
  informer.addHandler({ onAdd: follow, onUpdate: (_, object) => follow(object), onDelete: () => follow() });
  informer.start();
  return () => {
    informer.stop();
    follow();
  };
}
