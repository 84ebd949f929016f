import type { Socket } from 'node:net';
import { unescape as percentDecode } from 'node:querystring';
import { addressBytes } from '../ip.ts';

const [VERSION, LOGIN_VERSION, CONNECT] = [5, 1, 1];
const METHOD = { none: 0, password: 2 };
const ADDRESS = { ipv4: 1, name: 3, ipv6: 4 };
const FAILURES = ['', 'failure', 'not allowed', 'network unreachable', 'host unreachable', 'connection refused'];

function withLength(text: string): number[] {
  const bytes = Buffer.from(text);
  if (bytes.length > 255) throw new Error('SOCKS allows 255 bytes for a host name, a user name and a password');
  return [bytes.length, ...bytes];
}

export async function askSocksProxy(socket: Socket, proxy: URL, host: string, port: number): Promise<void> {
  const chunks = socket.iterator({ destroyOnReturn: false });
  let received = Buffer.alloc(0);
  const read = async (length: number) => {
    while (received.length < length) {
      const { done, value } = await chunks.next();
      if (done) throw new Error('it closed the connection');
      received = Buffer.concat([received, value]);
    }
    const bytes = received.subarray(0, length);
    received = received.subarray(length);
    return bytes;
  };
  /** Resolves with the reply's second byte, which is its result. */
  const ask = async (...bytes: number[]) => {
    socket.write(Buffer.from(bytes));
    return (await read(2)).readUInt8(1);
  };
  const methods = proxy.username ? [METHOD.none, METHOD.password] : [METHOD.none];
  const method = await ask(VERSION, methods.length, ...methods);
  if (!methods.includes(method)) throw new Error('it needs another login, or does not speak SOCKS5');
  const login = [proxy.username, proxy.password].flatMap((text) => withLength(percentDecode(text)));
  if (method === METHOD.password && (await ask(LOGIN_VERSION, ...login)) !== 0) throw new Error('it refused the login');
  const ip = addressBytes(host);
  const address = ip ? [ip.length === 4 ? ADDRESS.ipv4 : ADDRESS.ipv6, ...ip] : [ADDRESS.name, ...withLength(host)];
  const result = await ask(VERSION, CONNECT, 0, ...address, port >> 8, port & 0xff);
  if (result !== 0) throw new Error(FAILURES[result] ?? `SOCKS error ${result}`);
  // The proxy's own address and port are of no use.
  const [, type] = await read(2);
  await read(2 + (type === ADDRESS.name ? (await read(1)).readUInt8() : type === ADDRESS.ipv4 ? 4 : 16));
  await chunks.return?.();
}
