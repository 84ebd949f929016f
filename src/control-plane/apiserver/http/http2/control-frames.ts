/** The payloads of the frames that carry no request or response. Readers throw ConnectionError. */
import { ConnectionError, type ErrorCode, errorCode, FRAME_LIMIT, flag, MAX_WINDOW, setting } from './frames.ts';

type Setting = readonly [id: number, value: number];

/** Of WINDOW_UPDATE or RST_STREAM. */
export function numberPayload(value: number): Buffer {
  const payload = Buffer.alloc(4);
  payload.writeUInt32BE(value, 0);
  return payload;
}

export const goawayPayload = (lastStream: number, code: ErrorCode, why: string): Buffer =>
  Buffer.concat([numberPayload(lastStream), numberPayload(code), Buffer.from(why)]);

export function settingsPayload(settings: readonly Setting[]): Buffer {
  const payload = Buffer.alloc(settings.length * 6);
  settings.forEach(([id, value], i) => {
    payload.writeUInt16BE(id, i * 6);
    payload.writeUInt32BE(value, i * 6 + 2);
  });
  return payload;
}

/** Returns undefined for an acknowledgement. */
export function readSettings(flags: number, stream: number, payload: Buffer): readonly Setting[] | undefined {
  if (stream !== 0) throw new ConnectionError(errorCode.protocol, 'SETTINGS');
  if (flags & flag.ack ? payload.length > 0 : payload.length % 6 !== 0)
    throw new ConnectionError(errorCode.frameSize, 'SETTINGS');
  if (flags & flag.ack) return undefined;
  return Array.from({ length: payload.length / 6 }, (_, i) => {
    const [id, value] = [payload.readUInt16BE(i * 6), payload.readUInt32BE(i * 6 + 2)];
    if (id === setting.initialWindowSize && value > MAX_WINDOW)
      throw new ConnectionError(errorCode.flowControl, 'SETTINGS');
    if (id === setting.maxFrameSize && (value < FRAME_LIMIT || value > 0xff_ffff))
      throw new ConnectionError(errorCode.protocol, 'SETTINGS');
    if (id === setting.enablePush && value > 1) throw new ConnectionError(errorCode.protocol, 'SETTINGS');
    return [id, value];
  });
}

export function readWindowIncrement(payload: Buffer): number {
  if (payload.length !== 4) throw new ConnectionError(errorCode.frameSize, 'WINDOW_UPDATE');
  return payload.readUInt32BE(0) & MAX_WINDOW;
}

export function checkPing(stream: number, payload: Buffer): void {
  if (stream !== 0) throw new ConnectionError(errorCode.protocol, 'PING');
  if (payload.length !== 8) throw new ConnectionError(errorCode.frameSize, 'PING');
}

export function checkGoaway(stream: number, payload: Buffer): void {
  if (stream !== 0) throw new ConnectionError(errorCode.protocol, 'GOAWAY');
  if (payload.length < 8) throw new ConnectionError(errorCode.frameSize, 'GOAWAY');
}

export function checkPriority(stream: number, payload: Buffer): void {
  if (stream === 0) throw new ConnectionError(errorCode.protocol, 'PRIORITY');
  if (payload.length !== 5) throw new ConnectionError(errorCode.frameSize, 'PRIORITY');
  if (dependsOnItself(stream, payload)) throw new ConnectionError(errorCode.protocol, 'a stream depends on itself');
}

export const dependsOnItself = (stream: number, priority: Buffer): boolean =>
  (priority.readUInt32BE(0) & 0x7fff_ffff) === stream;
