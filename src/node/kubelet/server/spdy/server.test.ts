import { Duplex } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { HeaderWriter } from './frames.ts';
import { serveSpdy } from './server.ts';

test('writes continue each time the socket has drained', async () => {
  const socket = new Duplex({
    highWaterMark: 1,
    read() {},
    write: (_chunk, _encoding, done) => void setImmediate().then(() => done()),
  });
  const opened = new Promise<Duplex>((resolve) => serveSpdy(socket, resolve));
  socket.push(new HeaderWriter().synStream(1, {}));
  const stream = await opened;
  const written: number[] = [];
  for (const n of [1, 2, 3, 4]) stream.write(Buffer.alloc(10), () => written.push(n));
  for (let turn = 0; turn < 50; turn++) await setImmediate();
  socket.destroy();
  expect(written).toEqual([1, 2, 3, 4]);
});
