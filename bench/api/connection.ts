import { type ClientHttp2Session, type ClientHttp2Stream, connect } from 'node:http2';

export interface ApiRequest {
  readonly method: string;
  readonly path: string;
  readonly accept: string;
  readonly contentType?: string;
  readonly body?: Buffer;
}

/** One HTTP/2 connection with client-go's headers and flow control windows. */
export class Connection {
  readonly #session: ClientHttp2Session;
  readonly #token: string;

  constructor(url: string, token: string) {
    this.#token = token;
    const settings = { initialWindowSize: 4 * 2 ** 20 };
    this.#session = connect(url, { rejectUnauthorized: false, settings, maxSessionMemory: 1000 });
    this.#session.on('connect', () => this.#session.setLocalWindowSize(2 ** 30));
    // Requests in flight report a lost connection themselves.
    this.#session.on('error', () => {});
  }

  /** Passes the response body on as it arrives. Rejects for any status but 2xx. */
  send(request: ApiRequest, onData: (chunk: Buffer) => void): Promise<void> {
    return new Promise((resolve, reject) => {
      const stream = this.#open(request);
      let status = 0;
      let failure = '';
      stream.on('response', (headers) => {
        status = headers[':status'] ?? 0;
      });
      stream.on('data', (chunk: Buffer) => {
        if (status < 300) onData(chunk);
        else failure += chunk.toString();
      });
      stream.on('end', () => {
        if (status >= 200 && status < 300) resolve();
        else reject(new Error(`${request.method} ${request.path}: ${status} ${failure.slice(0, 500)}`));
      });
      stream.on('error', reject);
    });
  }

  #open({ method, path, accept, contentType, body }: ApiRequest): ClientHttp2Stream {
    const headers = {
      ':method': method,
      ':path': path,
      accept,
      'accept-encoding': 'gzip',
      authorization: `Bearer ${this.#token}`,
      'user-agent': 'deployer/v1.0.0 (linux/amd64) kubernetes/$Format',
      ...(body && { 'content-type': contentType, 'content-length': body.length }),
    };
    // Node would end a DELETE before its body.
    const stream = this.#session.request(headers, { endStream: false });
    // Go writes the headers and the body separately, so a server may see a request before its body.
    if (body) setImmediate(() => setImmediate(() => stream.end(body)));
    else stream.end();
    return stream;
  }

  close(): void {
    this.#session.destroy();
  }
}
