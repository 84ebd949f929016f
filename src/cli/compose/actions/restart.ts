import { dependencyGraph, restartedWith, start } from '../../../compose/run/lifecycle.ts';
import type { RestartFlags } from '../commands/restart.ts';
import { ofServices, withContainers } from '../shared/containers.ts';
import { limited } from '../shared/session.ts';

export const restart = (flags: RestartFlags, services: readonly string[]): Promise<void> =>
  withContainers(flags, services, async ({ session, file, all, selected }) => {
    const instances =
      flags.deps && services.length > 0
        ? ofServices(all, restartedWith(await dependencyGraph(session, file), services))
        : selected;
    return start(limited(session, flags), instances, { file, restart: true, graceSeconds: flags.timeout });
  });
