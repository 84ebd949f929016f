import { realHost } from '../../../compose/file/host.ts';
import { removePullPods } from '../../../compose/images/pull.ts';
import { removeLogins } from '../../../compose/images/pull-secret.ts';
import { locateForDown } from '../../../compose/model/down-project.ts';
import { down as takeDown } from '../../../compose/run/down.ts';
import { listWorkloads } from '../../../compose/run/inventory.ts';
import { realClock } from '../../../utils/async/clock.ts';
import type { DownFlags } from '../commands/down.ts';
import { loadOptions } from '../project.ts';
import { connected } from '../session.ts';

export async function down(flags: DownFlags): Promise<void> {
  const deadline = realClock.now() + flags.waitTimeout * 1000;
  const { volumes = false, removeOrphans } = flags;
  const { name, ...file } = locateForDown(loadOptions(flags), realHost(), volumes);
  return connected(flags, name, async (session) => {
    await removePullPods(session);
    await takeDown({ ...session, deadline }, { volumes, removeOrphans, ...file });
    if ((await listWorkloads(session)).length === 0) await removeLogins(session);
  });
}
