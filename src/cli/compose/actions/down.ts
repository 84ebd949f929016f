import { removePullPods } from '../../../compose/images/pull.ts';
import { removeLogins } from '../../../compose/images/pull-secret.ts';
import { locateForDown } from '../../../compose/model/down-project.ts';
import { removeServices, down as takeDown } from '../../../compose/run/down.ts';
import { listWorkloads, serviceOf } from '../../../compose/run/inventory.ts';
import { withDependents } from '../../../compose/run/order.ts';
import type { DownFlags } from '../commands/down.ts';
import { withContainers } from '../shared/containers.ts';
import { loadOptions, projectHost } from '../shared/project.ts';
import { connected, limited } from '../shared/session.ts';

export async function down(flags: Omit<DownFlags, 'waitTimeout'>, services: readonly string[]): Promise<void> {
  const { volumes = false, removeOrphans } = flags;
  const options = { ...loadOptions(flags), ...(services.length > 0 && { profiles: ['*'] }) };
  const { name, ...found } = locateForDown(options, projectHost(), volumes);
  if (services.length === 0)
    return connected(flags, name, async (session) => {
      await removePullPods(session);
      await takeDown(limited(session, flags), { volumes, removeOrphans, ...found });
      if ((await listWorkloads(session)).length === 0) await removeLogins(session);
    });
  await withContainers(flags, services, async ({ session, file, selected }) => {
    const guest = selected.find(
      ({ pod, container }) => pod.spec.containers[0] !== container && !services.includes(serviceOf(pod) ?? ''),
    );
    if (guest)
      throw new Error(`${guest.service} runs in the pod of ${serviceOf(guest.pod)}: name that too, or use "stop"`);
    const all = withDependents(await listWorkloads(session), services);
    await removeServices(limited(session, flags), all, { volumes: volumes ? 'all' : undefined, file });
  });
}
