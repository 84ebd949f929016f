import { createServer, type RequestListener } from 'node:http';
import { expect, onTestFinished, test } from 'vitest';
import { listen } from '../../../../test/support/haproxy.ts';
import { downloadFailure, downloadVerified } from './download.ts';

/** Also a proxy that refuses every tunnel. */
async function setUp(listener?: RequestListener) {
  const logins: string[] = [];
  const server = createServer(listener).on('connect', ({ headers }, socket) => {
    logins.push(atob(headers['proxy-authorization']?.replace('Basic ', '') ?? ''));
    socket.end('HTTP/1.1 403 Forbidden\r\n\r\n');
  });
  const host = `127.0.0.1:${await listen(server)}`;
  onTestFinished(() => void server.close());
  return { host, logins };
}

const failureOf = (url: string, env: NodeJS.ProcessEnv = {}, deadline?: AbortSignal) =>
  downloadVerified(url, '.sha256', env, deadline).catch((error: unknown) => downloadFailure(url, error));

test.each([
  ['HOST', ''],
  ['me:secret@HOST', 'me:secret'],
  ['HTTP://HOST', ''],
  [' http://me:se%2Fcret@HOST/ ', 'me:se/cret'],
])('connects through the proxy "%s"', async (proxy, login) => {
  const { host, logins } = await setUp();
  for (const name of ['HTTPS_PROXY', 'https_proxy'])
    expect(await failureOf('https://mirror.invalid/a', { [name]: proxy.replace('HOST', host) })).toContain(
      '403 Forbidden',
    );
  expect(logins).toEqual([login, login]);
});

const INVALID_PROXY = 'is not a valid URL; percent-encode special characters in its user name and password';

test.each([
  ['socks4://me:secret@HOST', 'is a socks4:// proxy; use an http://, https:// or socks5:// one'],
  ['http://me:se/cret@HOST', INVALID_PROXY],
  ['http://me:se%zret@HOST', INVALID_PROXY],
  ['http://127.0.0.1:1/cret@HOST', INVALID_PROXY],
])('refuses the proxy "%s" without quoting it', async (proxy, problem) => {
  const { host } = await setUp();
  const url = 'https://mirror.invalid/a';
  expect(await failureOf(url, { HTTPS_PROXY: proxy.replace('HOST', host) })).toBe(`${url}: HTTPS_PROXY ${problem}`);
});

test.each([
  ['https://me:se/cret@127.0.0.1:1/a', 'https://127.0.0.1:1/a'],
  ['me:secret@127.0.0.1:1/a', '127.0.0.1:1/a'],
])('does not print the credentials in the malformed URL "%s"', async (url, printed) => {
  expect(await failureOf(url)).toBe(
    `${printed}: it is not a valid https:// URL; percent-encode special characters in a user name or password`,
  );
});

test('ends an unfinished download at the deadline', async () => {
  const deadline = new AbortController();
  const { host } = await setUp((_, response) => void response.write('0', () => deadline.abort()));
  expect(await failureOf(`http://${host}/a`, {}, deadline.signal)).toContain('did not finish within 60 minutes');
});
