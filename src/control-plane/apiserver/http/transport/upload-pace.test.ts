import { expect, test } from 'vitest';
import { BURST_BYTES, TURN_BYTES, UploadPace } from './upload-pace.ts';

const CHUNK = 16 * 1024;

test('fast uploads take turns within a limit for each iteration, and a short one is never paused', () => {
  const turns: (() => void)[] = [];
  const pace = new UploadPace((run) => turns.push(run));
  const source = () => {
    const state = { isPaused: false, bytes: 0 };
    const set = (isPaused: boolean) => () => void Object.assign(state, { isPaused });
    return Object.assign(state, { pause: set(true), resume: set(false) });
  };
  const sources = Array.from({ length: 20 }, source);
  const iterate = () => {
    let bytes = 0;
    for (const one of sources)
      for (; !one.isPaused; bytes += CHUNK) {
        one.bytes += CHUNK;
        pace.read(one, CHUNK);
      }
    const short = source();
    pace.read(short, BURST_BYTES - 1);
    expect(short.isPaused).toBe(false);
    turns.shift()?.();
    return bytes;
  };
  iterate();
  for (let i = 0; i < 20; i++) expect(iterate()).toBeLessThanOrEqual(2 * TURN_BYTES);
  for (const { bytes } of sources) expect(bytes).toBeGreaterThanOrEqual(5 * BURST_BYTES);
});
