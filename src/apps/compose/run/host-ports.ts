import { createServer } from 'node:net';
import { INGRESS_STATUS, ingressPorts } from '../../../kube/api/contracts/ingress-status.ts';
import { configmaps } from '../../../kube/api/core/v1.gen.ts';
import { isErrno } from '../../../lib/errors/errno.ts';
import { located } from '../file/tree.ts';
import type { Port, Project } from '../model/types.ts';
import type { Connection } from './inventory.ts';

/** Why published ports will not reach their services. `inUse` are those on which some program listens. */
export async function portProblems(
  { client }: Pick<Connection, 'client'>,
  { services }: Project,
  inUse: readonly Port[],
): Promise<string[]> {
  const ports = services.flatMap((service) => service.ports).filter(({ published }) => published !== undefined);
  if (ports.length === 0) return [];
  // The cluster may have no ingress, or the user no right to read this.
  const status = await client
    .resource(configmaps)
    .get(INGRESS_STATUS.namespace, INGRESS_STATUS.name)
    .catch(() => undefined);
  const ofIngress = ingressPorts(status, new Set(['127.0.0.1']), 'sockets');
  return ports.flatMap((port) => {
    const effect = `so localhost:${port.published} does not reach this service`;
    if (ofIngress.has(`${port.protocol.toUpperCase()} ${port.published}`))
      return located(
        port.at,
        `the cluster's ingress listens on port ${port.published}, ${effect}: publish another port, or remove what "kubectl get ingress,gateway -A" lists`,
      );
    return inUse.includes(port) ? located(port.at, `another program listens on port ${port.published}, ${effect}`) : [];
  });
}

/** Published TCP ports on which a program of this machine listens. On localhost, that program keeps them. */
export async function portsInUse({ services }: Project): Promise<Port[]> {
  const found: Port[] = [];
  for (const port of services.flatMap(({ ports }) => ports))
    if (port.protocol === 'tcp' && port.published !== undefined && (await isInUse(port.published))) found.push(port);
  return found;
}

function isInUse(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy());
    server.once('error', (error) => resolve(isErrno(error, 'EADDRINUSE')));
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(false)));
  });
}
