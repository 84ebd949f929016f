import type { Logger } from '../../lib/log.ts';
import type { IPFamily } from '../../lib/net/ip.ts';
import { type Listener, listen, type Responder } from '../../node/dataplane/dns-listener.ts';
import { bindInPod } from '../../node/dataplane/pod-sockets.ts';
import type { SocketPair } from '../../node/dataplane/socket-handover.ts';

const ANY_ADDRESS = { IPv4: '0.0.0.0', IPv6: '::' } as const;

/** A server's sockets on port 53 of the DNS pods. */
export class PodListeners {
  readonly #responder: Responder;
  readonly #families: readonly IPFamily[];
  readonly #log: Logger;
  #open: { readonly file: string; readonly family: IPFamily; readonly listener: Listener }[] = [];
  #isClosed = false;

  constructor(responder: Responder, families: readonly IPFamily[], log: Logger) {
    this.#responder = responder;
    this.#families = families;
    this.#log = log;
  }

  async set(namespaceFiles: readonly string[]): Promise<void> {
    await this.#keep(namespaceFiles);
    for (const file of namespaceFiles) {
      for (const family of this.#families) {
        if (this.#isClosed || this.#open.some((one) => one.file === file && one.family === family)) continue;
        const listener = await listen(this.#responder, ANY_ADDRESS[family], 53, this.#log, bindInPod(file, family, 53));
        this.#open.push({ file, family, listener });
      }
    }
    if (this.#isClosed) await this.#keep([]);
  }

  close(successor?: SocketPair): Promise<void> {
    this.#isClosed = true;
    return this.#keep([], successor);
  }

  async #keep(files: readonly string[], successor?: SocketPair): Promise<void> {
    const gone = this.#open.filter(({ file }) => !files.includes(file));
    this.#open = this.#open.filter((one) => !gone.includes(one));
    await Promise.all(gone.map(({ listener }) => listener.close(successor)));
  }
}
