import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';

/** More than the kernel's default socket buffers hold between the runtime and the kubelet. */
const READ_AHEAD_BYTES = 16 * 1024 * 1024;

/** A connection to the runtime's streaming server that yields every byte received, however the connection ends. */
export class RuntimeSocket extends Duplex {
  readonly #socket: Socket;
  #readAheadBytes = 0;

  /** `head` was read along with the upgrade response. */
  constructor(socket: Socket, head: Buffer) {
    super();
    this.#socket = socket;
    // A command may exit without reading its stdin. The failed write would destroy the socket with the exit status unread.
    const write = socket._write.bind(socket);
    socket._write = (chunk, encoding, done) => write(chunk, encoding, () => done());
    if (head.length > 0) this.push(head);
    socket.on('data', (chunk: Buffer) => {
      if (!this.push(chunk) && this.readableLength >= this.#readAheadBytes) socket.pause();
    });
    socket.on('error', () => {}); // 'close' follows
    socket.once('end', () => socket.destroy());
    socket.once('close', () => this.push(null));
    this.once('end', () => this.destroy());
  }

  /** Buffers more, so that the runtime can finish: output is not safe there for long after its process has exited. */
  readAhead(): void {
    this.#readAheadBytes = READ_AHEAD_BYTES;
    if (this.readableLength < READ_AHEAD_BYTES) this.#socket.resume();
  }

  /** Ends the stream early, and so without an exit status, if even reading ahead has not kept up with the runtime. */
  cutIfBacklogged(): void {
    if (this.readableLength > 0.75 * READ_AHEAD_BYTES) this.#socket.destroy();
  }

  /** Node calls `_read` only when the buffer is almost empty, and until then the runtime would be blocked. */
  override read(size?: number): Buffer | null {
    const chunk = super.read(size);
    if (this.readableLength < this.#readAheadBytes) this.#socket.resume();
    return chunk;
  }

  override _read(): void {
    this.#socket.resume();
  }

  override _write(chunk: Buffer, _encoding: BufferEncoding, done: () => void): void {
    this.#socket.write(chunk, () => done());
  }

  override _final(done: () => void): void {
    this.#socket.end(() => done());
  }

  override _destroy(_error: Error | null, done: () => void): void {
    this.#socket.destroy();
    done();
  }
}
