import { table } from '../../../component-base/cli/table.ts';
import { listReplicas, type Replica } from '../../../compose/run/ps.ts';
import type { PsFlags } from '../commands/ps.ts';
import { projectNameOf } from '../project.ts';
import { connected } from '../session.ts';

export async function ps(flags: PsFlags, services: readonly string[]): Promise<void> {
  const project = projectNameOf(flags);
  const replicas = await connected(flags, project, (session) => listReplicas(session, services));
  if (flags.output === 'json') console.log(JSON.stringify(replicas, null, 2));
  else if (replicas.length > 0) console.log(replicaTable(replicas));
  else console.error(`The project ${project} has no ${services.length > 0 ? 'such ' : ''}containers.`);
}

export const replicaTable = (replicas: readonly Replica[]): string =>
  table([
    ['SERVICE', 'POD', 'IMAGE', 'STATUS', 'RESTARTS', 'PORTS'],
    ...replicas.map(({ service, pod, image, status, restarts, ports }) => [
      service,
      pod,
      image,
      status,
      String(restarts),
      ports.join(', '),
    ]),
  ]);
