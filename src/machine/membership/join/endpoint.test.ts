import { expect, test } from 'vitest';
import { endpointOf } from './endpoint.ts';

test.each([
  ['https://192.0.2.1:6443', 'kubernetes'],
  ['https://[2001:db8::1]', 'kubernetes'],
  ['https://api.example', undefined],
])('%s gets the server name %s', (server, serverName) => {
  expect(endpointOf(server)).toEqual({ server, serverName });
});
