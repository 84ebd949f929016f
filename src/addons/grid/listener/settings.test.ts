import { expect, test } from 'vitest';
import { DEFAULT_SETTINGS, readSettings } from './settings.ts';

const read = (data: Record<string, string>) => readSettings(data, undefined, DEFAULT_SETTINGS);

test('reads values that end with a newline, as those from files do', () => {
  expect(read({ url: 'https://Grid.example.org:8443\r\n', port: '8443\n', 'bind-address': '::1\n' })).toEqual({
    url: 'https://grid.example.org:8443/',
    port: 8443,
    loopbackPort: 6481,
    bindAddress: '::1',
  });
});

test.each([
  [{ prot: '1' }, 'unknown key "prot"'],
  [{ port: '65536' }, 'port must be a number'],
  [{ 'loopback-port': '' }, 'loopback-port must be a number'],
  [{ 'bind-address': 'localhost' }, 'must be an IP address'],
  [{ url: 'grid.example.org' }, 'url must be https://HOST'],
  [{ url: 'https://grid.example.org/project' }, 'without a path'],
  [{ url: 'https://user:secret@grid.example.org' }, 'url must be https://HOST'],
])('rejects the invalid settings %j', (data, message) => expect(() => read(data)).toThrow(message));
