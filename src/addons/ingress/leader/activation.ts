import type { AddonContext } from '../../../component-base/addon.ts';
import type { Running } from '../../../component-base/component.ts';
import type { SourceDefinition } from '../model/source.ts';
import { type Loop, startLoop } from '../state/loop.ts';
import { sourcesIn, watchStatus } from '../state/status.ts';

/** Loads the controller once a source is active. Until then the add-on costs a few watches. */
export function startOnDemand(context: AddonContext, definitions: readonly SourceDefinition[]): Running {
  const active = new Map<string, boolean>();
  let controller: Loop | undefined;
  // Until its watch has reported, a source stays as the previous leader left it.
  const activeSources = () =>
    definitions.map(({ name }) => name).filter((name) => active.get(name) ?? sourcesIn(status.get()).includes(name));
  const loop = startLoop(context, 'ingress-activation', async () => {
    if (!status.synced || (!controller && !status.get() && activeSources().length === 0)) return;
    controller ??= (await import('./controller.ts')).startController(context, definitions, { status, activeSources });
    controller.trigger();
  });
  const status = watchStatus(context, () => loop.trigger());
  const watches = definitions.map(({ name, watch }) =>
    watch(context, (isActive) => {
      if (active.get(name) !== isActive) loop.trigger();
      active.set(name, isActive);
    }),
  );
  return {
    async stop() {
      await Promise.all([loop.stop(), ...watches.map((watch) => watch.stop())]);
      status.stop();
      await controller?.stop();
    },
  };
}
