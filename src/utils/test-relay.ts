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
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();

  private constructor(target: number) {
    this.#server = createServer({ noDelay: true }, (client) => {
      const upstream = connect({ port: target, host: '127.0.0.1', noDelay: true });
      let lost = false;
      const forward = (from: Socket, to: Socket) => {
        this.#sockets.add(from);
        from.on('error', () => {});
        from.on('data', (data: Buffer) => {
          lost ||= this.partitioned || (this.dropsResponses && from === upstream);
          if (!lost) to.write(data);
        });
        from.on('close', () => {
          this.#sockets.delete(from);
          if (!lost) to.destroy();
        });
      };
      forward(client, upstream);
      forward(upstream, client);
    });
  }

  static async to(target: number): Promise<TestRelay> {
    const relay = new TestRelay(target);
    relay.port = await listenOnLoopback(relay.#server);
    return relay;
  }

  close(): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }
}
