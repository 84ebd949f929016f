/** Passes bytes between a kubelet and containerd, and reads along. A proxy that ends the HTTP/2 connections costs several times as much. */

import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { DATA, frameReader, HEADERS, pathReader, RESET } from './http2-tap.ts';

/** Gets a call's request when it is complete. The function that it returns gets the response, which is empty after an error. */
export type Tap = (request: Buffer) => (response: Buffer) => void;

/** Is given a method's path, and returns undefined for calls that are of no interest. */
type TapOf = (path: string) => Tap | undefined;

interface Call {
  readonly tap: Tap;
  readonly request: Buffer[];
  readonly response: Buffer[];
  onResponse?: ReturnType<Tap>;
}

const CLIENT_PREFACE_BYTES = 24;

function readAlong(kubelet: Socket, runtime: Socket, tapOf: TapOf): void {
  const calls = new Map<number, Call>();
  const pathOf = pathReader();
  const finish = (stream: number) => {
    const call = calls.get(stream);
    calls.delete(stream);
    call?.onResponse?.(Buffer.concat(call.response));
  };
  const readRequests = frameReader(CLIENT_PREFACE_BYTES, ({ type, stream, payload, endsStream }) => {
    const tap = type === HEADERS ? tapOf(pathOf(payload) ?? '') : undefined;
    if (tap) calls.set(stream, { tap, request: [], response: [] });
    const call = calls.get(stream);
    if (type === DATA) call?.request.push(payload);
    if (type === RESET) finish(stream);
    else if (endsStream && call?.request.length) call.onResponse = call.tap(Buffer.concat(call.request));
  });
  const readResponses = frameReader(0, ({ type, stream, payload, endsStream }) => {
    if (type === DATA) calls.get(stream)?.response.push(payload);
    if (endsStream) finish(stream);
  });
  kubelet.on('data', readRequests);
  runtime.on('data', readResponses);
}

export async function startProxy(socket: string, runtimeSocket: string, tapOf: TapOf): Promise<Disposable> {
  const open = new Set<Socket>();
  const server = createServer((kubelet) => {
    const runtime = connect(runtimeSocket);
    const relay = (from: Socket, to: Socket) => {
      open.add(from.on('error', () => {}).on('close', () => open.delete(from) && to.destroy()));
      from.pipe(to);
    };
    readAlong(kubelet, runtime, tapOf);
    relay(kubelet, runtime);
    relay(runtime, kubelet);
  });
  await once(server.listen(socket), 'listening');
  return {
    [Symbol.dispose]() {
      server.close();
      for (const one of open) one.destroy();
    },
  };
}
