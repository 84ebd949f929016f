import type { NodeServices } from '../../../kube/component-base/addon.ts';
import type { Problem } from '../model/model.ts';
import { listenerProblem, type Socket } from '../model/sockets.ts';

/**
 * Reserves the sockets' ports on this node, and leaves out those that are refused. `held` are the keys in the node's last
 * report. `remote` are UDP sockets at other nodes' addresses: a rule here would capture this node's traffic to them.
 */
export async function reserveSockets(
  wanted: readonly Socket[],
  held: ReadonlySet<string>,
  reservePorts: NodeServices['reservePorts'],
): Promise<{ sockets: Socket[]; remote: Socket[]; problems: Problem[] }> {
  const answers = await reservePorts(
    wanted.map(({ key, kind, address, port, listeners }) => {
      const namespaces = listeners.map(({ owner }) => owner.namespace);
      // The listeners for Ingresses belong to their class, and an administrator sets their ports.
      const chosenBy = namespaces.includes('') ? [] : [...new Set(namespaces)];
      return {
        protocol: kind === 'UDP' ? 'udp' : 'tcp',
        address,
        port,
        namespaces: chosenBy,
        isServed: held.has(key),
      };
    }),
  );
  const sockets: Socket[] = [];
  const remote: Socket[] = [];
  const problems: Problem[] = [];
  for (const [i, socket] of wanted.entries()) {
    const { refusal, isRemote, address } = answers[i] ?? {};
    if (refusal) problems.push(...socket.listeners.map((one) => listenerProblem(one, 'PortUnavailable', refusal)));
    else (isRemote && socket.kind === 'UDP' ? remote : sockets).push(address ? { ...socket, address } : socket);
  }
  return { sockets, remote, problems };
}

/** The keys of sockets that are held but not served now, so that no pod or Service gets their ports meanwhile. */
export function retainedSockets(
  wanted: readonly Socket[],
  held: ReadonlySet<string>,
  served: readonly string[],
): string[] {
  const serving = new Set(served);
  return wanted.map(({ key }) => key).filter((key) => held.has(key) && !serving.has(key));
}
