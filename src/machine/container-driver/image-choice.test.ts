import { expect, it } from 'vitest';
import { chooseImage } from './image-choice.ts';

const engine = { id: 'b', created: 2 };

it.each([
  ['the nodes lack it', undefined, 'engine'],
  ['they have the same ID', { id: 'b', created: 2, origin: undefined }, 'same'],
  ['they have a copy under another ID', { id: 'x', created: 2, origin: 'b' }, 'same'],
  ["the engine's tag has moved back", { id: 'c', created: 3, origin: 'c' }, 'engine'],
  ['their own is older', { id: 'a', created: 1, origin: undefined }, 'engine'],
  ['their own is newer', { id: 'c', created: 3, origin: undefined }, 'node'],
  ['both have the same time, as reproducible builds do', { id: 'c', created: 2, origin: undefined }, 'node'],
])('chooses when %s', (_, node, expected) => {
  expect(chooseImage(engine, node)).toBe(expected);
});
