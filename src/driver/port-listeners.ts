import { once } from 'node:events';
import { createServer, type Server, type Socket } from 'node:net';
import { isErrno } from '../utils/errors/errno.ts';
import { messageOf } from '../utils/errors/message-of.ts';
import { type LocalhostPort, MAX_PORTS } from './localhost-ports.ts';
import { LOOPBACK, type PublishedPort, probePort } from './ports.ts';

const MAX_CONNECTIONS_PER_PORT = 1000;

export interface ForwarderStatus {
  readonly ports: readonly number[];
  /** One sentence with cause and remedy for each port that is not forwarded. */
  readonly problems: readonly string[];
}

/** Keeps a listener on the host's loopback for each wanted port that the engine does not publish. */
export class PortListeners {
  readonly #servers = new Map<number, Server>();
  readonly #published: readonly PublishedPort[];
  readonly #onConnection: (socket: Socket, port: number) => void;

  constructor(published: readonly PublishedPort[], onConnection: (socket: Socket, port: number) => void) {
    this.#published = published;
    this.#onConnection = onConnection;
  }

  /** Calls must not overlap. */
  async sync(all: readonly LocalhostPort[]): Promise<ForwarderStatus> {
    const wanted = all.filter(
      ({ port, protocol }) =>
        !this.#published.some((one) => one.nodePort === port && one.protocol === protocol.toLowerCase()),
    );
    for (const [port, server] of this.#servers) {
      if (wanted.some((one) => one.port === port && one.protocol === 'TCP')) continue;
      server.close();
      this.#servers.delete(port);
    }
    const problems: string[] = [];
    for (const one of wanted) {
      const problem = await this.#listen(one);
      if (problem && problems.length < MAX_PORTS)
        problems.push(`${one.protocol} port ${one.port} of ${one.owner} is not on localhost: ${problem}.`);
    }
    return { ports: [...this.#servers.keys()].sort((a, b) => a - b), problems };
  }

  async #listen({ port, protocol }: LocalhostPort): Promise<string | undefined> {
    const publish = (suffix: string) => `restart the cluster with "up --publish ${port}${suffix}"`;
    if (protocol !== 'TCP') return `only TCP is forwarded${protocol === 'UDP' ? `; ${publish('/udp')}` : ''}`;
    if (this.#servers.has(port)) return undefined;
    if (this.#servers.size >= MAX_PORTS) return `at most ${MAX_PORTS} ports are forwarded`;
    const taken = 'another program listens on it; stop that, or choose another port';
    // Linux refuses to share a port with a wildcard listener. Other systems would let this take its connections.
    if (process.platform !== 'linux' && (await probePort(port)) === 'taken') return taken;
    const server = createServer({ allowHalfOpen: true, noDelay: true }, (socket) => this.#onConnection(socket, port));
    server.maxConnections = MAX_CONNECTIONS_PER_PORT;
    try {
      await once(server.listen({ port, host: LOOPBACK, exclusive: true }), 'listening');
    } catch (error) {
      if (isErrno(error, 'EADDRINUSE')) return taken;
      return isErrno(error, 'EACCES') ? `this user may not listen on it; ${publish('')}` : messageOf(error);
    }
    // A failed accept concerns one connection only.
    this.#servers.set(
      port,
      server.on('error', () => {}),
    );
    return undefined;
  }
}
