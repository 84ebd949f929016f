import { EventEmitter } from 'node:events';
import type { TLSSocket } from 'node:tls';
import { expect, test } from 'vitest';
import { Connection } from '../../../../kube/component-base/http/connection.ts';
import { defaultLimits } from '../../../../kube/component-base/http/limits.ts';
import { realClock } from '../../../../lib/async/clock.ts';
import { MemoryBudget } from '../../../../lib/memory/memory-budget.ts';
import { seededRandom } from '../../../../lib/seeded-random.ts';
import { unauthenticated } from '../../in-flight/tenant.ts';
import type { Exchange } from '../transport/exchange.ts';
import { Http2Connection } from './connection.ts';
import { frameType, PREFACE, writeFrameHeader } from './frames.ts';
import { fieldBound, HpackDecoder, HpackError, writeField } from './hpack.ts';

// For a longer run: RUNS=1000000 SEED=2 vitest run http2/fuzz
const runs = Number(process.env.RUNS ?? 3000);
const random = seededRandom(Number(process.env.SEED ?? 1));
const below = (limit: number) => Math.floor(random() * limit);
const pick = <T>(...choices: T[]) => choices[below(choices.length)] as T;
const bytes = (length: number) =>
  Buffer.from(Array.from({ length }, () => (random() < 0.3 ? pick(0, 0x7f, 0x80, 0xff) : below(256))));

function mutate(original: Buffer): Buffer {
  const at = below(original.length + 1);
  const removed = pick(0, 1, 1, below(8), original.length);
  return Buffer.concat([original.subarray(0, at), bytes(pick(0, 1, 1, below(8))), original.subarray(at + removed)]);
}

function encode(fields: readonly (readonly [string, string])[]): Buffer {
  const room = Buffer.alloc(fields.reduce((sum, [name, value]) => sum + fieldBound(name, value), 0));
  return room.subarray(
    0,
    fields.reduce((at, [name, value]) => writeField(room, at, name, value), 0),
  );
}

/** RFC 7541, C.4.1 to C.4.3: Huffman strings and dynamic table entries. */
const examples = [
  '828684418cf1e3c2e5f23a6ba0ab90f4ff',
  '828684be5886a8eb10649cbf',
  '828785bf408825a849e95ba97d7f8925a849e95bb8e8b4bf',
].map((hex) => Buffer.from(hex, 'hex'));

test('HPACK decodes what was encoded, and rejects damaged blocks with its own error only', () => {
  let rejected = 0;
  for (let run = 0; run < runs; run++) {
    const fields = Array.from(
      { length: below(5) },
      () => [pick('accept', 'vary', `x-${below(99)}`), 'v'.repeat(pick(0, 126, 127, below(400)))] as const,
    );
    const decoded: string[][] = [];
    const decoder = new HpackDecoder();
    decoder.decode(encode(fields), (...field) => decoded.push(field));
    expect(decoded).toEqual(fields);
    try {
      for (const block of [...examples, bytes(below(20))])
        decoder.decode(random() < 0.4 ? mutate(block) : block, () => {});
    } catch (error) {
      if (!(error instanceof HpackError)) throw error;
      rejected++;
    }
  }
  expect(rejected).toBeGreaterThan(runs / 4);
});

function frame(type: number, flags: number, stream: number, payload: Buffer): Buffer {
  const header = Buffer.alloc(9);
  writeFrameHeader(header, 0, payload.length, type, flags, stream);
  return Buffer.concat([header, payload]);
}

/** Mostly valid conversations, so that the damage lands in every state of a connection. */
function conversation(): Buffer {
  const frames = [
    Buffer.from(PREFACE),
    frame(frameType.settings, 0, 0, pick(Buffer.alloc(0), Buffer.from('000400000005', 'hex'))),
  ];
  for (let id = 1; id < 2 * below(8); id += 2) {
    const body = bytes(below(30));
    const block = encode([
      [':method', 'POST'],
      [':scheme', 'https'],
      [':path', '/'],
      ['content-length', String(body.length)],
    ]);
    const cut = below(block.length);
    const any = () => pick(0, id, id, below(id + 4));
    const valid = [
      ...pick(
        [frame(frameType.headers, 4, id, block)],
        [
          frame(frameType.headers, 0, id, block.subarray(0, cut)),
          frame(frameType.continuation, 4, id, block.subarray(cut)),
        ],
      ),
      pick(
        frame(frameType.data, 1, id, body),
        frame(frameType.data, 9, id, Buffer.concat([Buffer.of(2), body, Buffer.alloc(2)])),
      ),
      pick(
        frame(frameType.windowUpdate, 0, id, Buffer.from('00000010', 'hex')),
        frame(frameType.rstStream, 0, id, Buffer.alloc(4)),
        frame(frameType.ping, 0, 0, bytes(8)),
      ),
    ];
    for (const one of valid) {
      const chance = random();
      if (chance < 0.03) frames.push(frame(below(11), below(64), any(), bytes(pick(0, 4, 5, 6, 8, below(20)))));
      frames.push(
        chance > 0.98
          ? mutate(one)
          : chance > 0.95
            ? frame(one[3] ?? 0, pick(one[4] ?? 0, below(64)), any(), mutate(one.subarray(9)))
            : one,
      );
    }
  }
  return Buffer.concat(frames);
}

class FakeSocket extends EventEmitter {
  readonly written: Buffer[] = [];
  writableLength = 0;
  write(chunk: Buffer, done?: () => void) {
    this.written.push(Buffer.from(chunk));
    queueMicrotask(() => done?.());
    return true;
  }
  end(chunk?: Buffer) {
    if (chunk) this.write(chunk);
  }
  isPaused = () => false;
  pause() {}
  resume() {}
  setTimeout() {}
  cork() {}
  uncork() {}
  destroy() {}
}

test('corrupted frames cause no exception, partial body, malformed response or leaked request', async () => {
  let [served, failed] = [0, 0];
  for (let run = 0; run < runs; run++) {
    const socket = new FakeSocket();
    const exchanges: Exchange[] = [];
    const wrong: string[] = [];
    const memory = new MemoryBudget({ bufferBytes: 2 ** 24, workBytes: 0 }, realClock);
    new Http2Connection(
      new Connection(socket as unknown as TLSSocket),
      { ...defaultLimits, concurrentStreams: 4 },
      (exchange) => {
        exchanges.push(exchange);
        const answer = (body: Buffer) => {
          const length = exchange.headers['content-length'];
          if (length !== undefined && Number(length) !== body.length) wrong.push(`${body.length} bytes for ${length}`);
          served++;
          exchange.respond(200, {}, [body]);
        };
        if (random() < 0.2) exchange.respond(403, {}, []);
        else exchange.readBody(1000).then(answer, () => {});
      },
      memory.open(unauthenticated),
    );
    const input = conversation();
    for (let at = 0; at < input.length; await null) {
      const size = pick(1, 9, below(100), input.length);
      socket.emit('data', input.subarray(at, at + size));
      at += size;
    }
    await new Promise(setImmediate);
    socket.emit('close');

    const output = Buffer.concat(socket.written);
    let at = 0;
    for (; at < output.length; at += 9 + output.readUIntBE(at, 3)) if (output[at + 3] === frameType.goaway) failed++;
    if (at !== output.length || wrong.length > 0 || exchanges.some(({ closed }) => !closed))
      expect.fail(`${wrong} after ${input.toString('hex')}`);
  }
  expect(Math.min(served, failed)).toBeGreaterThan(runs / 10);
});
