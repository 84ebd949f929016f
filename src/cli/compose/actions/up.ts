import { located } from '../../../compose/file/tree.ts';
import { portsInUse } from '../../../compose/run/host-ports.ts';
import { listReplicas } from '../../../compose/run/ps.ts';
import { up as bringUp, servicesToRecreate } from '../../../compose/run/up.ts';
import type { UpFlags } from '../commands/up.ts';
import { prepareImages } from '../images.ts';
import { load } from '../project.ts';
import { connected } from '../session.ts';
import { replicaTable } from './ps.ts';

export async function up(flags: UpFlags, services: readonly string[]): Promise<void> {
  const application = load(flags, services, 'up');
  for (const { at, published } of flags.kubeconfig === undefined ? await portsInUse(application.project) : []) {
    const problem = located(
      at,
      `another program listens on port ${published}, so localhost:${published} does not reach this service`,
    );
    if (flags.strict) throw new Error(problem);
    console.error(`Warning: ${problem}`);
  }
  await connected(flags, application.project.name, async (session) => {
    await bringUp(session, application, {
      prepareImages: (all) => prepareImages(session, flags, all),
      wait: flags.wait ?? false,
      recreate: servicesToRecreate(application.project, services, flags),
      renewAnonVolumes: flags.renewAnonVolumes,
      removeOrphans: flags.removeOrphans ?? false,
      timeoutMs: flags.waitTimeout * 1000,
    });
    console.log(replicaTable(await listReplicas(session, [])));
  });
}
