import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';

/** Listens on a free port of 127.0.0.1 and returns it. */
export async function listenOnLoopback(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = server.address();
  return typeof address === 'object' && address ? address.port : 0;
}

/** For tests: a TCP relay on loopback that can lose its connections silently, as a network partition does. */
export class TestRelay {
  port = 0;
  /** While set, every connection that carries data becomes a black hole for good. */
  partitioned = false;
  /** Lets requests through and loses the responses. */
  dropsResponses = false;
  /** Partitions single connections, by their first bytes. */
  blocks: (head: string) => boolean = () => false;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();

  readonly #lost = new Set<Socket>();
  #refuses = false;

  private constructor(port: number, host: string) {
    this.#server = createServer({ noDelay: true }, (client) => {
      if (this.#refuses) return void client.destroy();
      const upstream = connect({ port, host, noDelay: true });
      let head: string | undefined;
      const forward = (from: Socket, to: Socket) => {
        this.#sockets.add(from);
        from.on('error', () => {});
        from.on('data', (data: Buffer) => {
          head ??= data.toString('latin1', 0, 1024);
          if (this.partitioned || this.blocks(head) || (this.dropsResponses && from === upstream))
            this.#lost.add(client).add(upstream);
          if (!this.#lost.has(from)) to.write(data);
        });
        from.on('close', () => {
          this.#sockets.delete(from);
          if (!this.#lost.delete(from)) to.destroy();
        });
      };
      forward(client, upstream);
      forward(upstream, client);
    });
  }

  static async to(target: number): Promise<TestRelay> {
    const relay = new TestRelay(target, '127.0.0.1');
    relay.port = await listenOnLoopback(relay.#server);
    return relay;
  }

  /** Relays one port from one loopback address to another. */
  static async between(from: string, to: string, port: number): Promise<TestRelay> {
    const relay = new TestRelay(port, to);
    relay.port = port;
    await once(relay.#server.listen(port, from), 'listening');
    return relay;
  }

  /** Closes the black holes, so that their users need not time out. */
  resetLostConnections(): void {
    for (const socket of this.#lost) socket.destroy();
  }

  /** While set, connections are reset, so that their users notice the outage at once. */
  refuse(refuses: boolean): void {
    this.#refuses = refuses;
    if (refuses) for (const socket of this.#sockets) socket.destroy();
  }

  close(): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }
}
