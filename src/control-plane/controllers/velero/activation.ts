import { customresourcedefinitions } from '../../../kube/api/apiextensions/v1.gen.ts';
import type { ControllerContext, ControllerHandle } from '../shared/context.ts';
import { onDemand } from '../shared/on-demand.ts';

const start = onDemand(async () => (await import('./missing-data-controller.ts')).startMissingDataController);

/** Loads the controller once Velero is installed. */
export function startVeleroController(context: ControllerContext): ControllerHandle {
  let running: ControllerHandle | undefined;
  const remove = context.informers.informer(customresourcedefinitions).addHandler({
    onAdd({ metadata }) {
      if (metadata.name === 'backups.velero.io') running ??= start(context);
    },
  });
  return {
    async stop() {
      remove();
      await running?.stop();
    },
  };
}
