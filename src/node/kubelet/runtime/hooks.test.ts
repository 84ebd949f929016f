import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders } from 'node:http';
import { expect, it } from 'vitest';
import { FakeClock } from '../../../lib/async/clock.ts';
import { container, pod } from '../container/fixtures.testing.ts';
import { type HookContext, runHook } from './hooks.ts';

const context: HookContext = {
  cri: { execSync: () => Promise.reject(new Error('unused')) },
  clock: new FakeClock(),
  pod: pod(),
  container: container('a'),
  containerId: 'c1',
  podIP: '127.0.0.1',
  signal: new AbortController().signal,
};

it('accepts any HTTP status, and falls back from HTTPS without credentials', async () => {
  const requests: IncomingHttpHeaders[] = [];
  const server = createServer(({ headers }, response) => {
    requests.push(headers);
    response.writeHead(404).end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = server.address();
  const port = typeof address === 'object' && address ? address.port : 0;
  const httpHeaders = [{ name: 'Authorization', value: 'secret' }];
  for (const scheme of ['HTTP', 'HTTPS'] as const) await runHook({ httpGet: { port, scheme, httpHeaders } }, context);
  expect(requests.map((headers) => headers.authorization)).toEqual(['secret', undefined]);
  expect(requests[0]?.['user-agent']).toBe('kube-lifecycle/1.36');
  await runHook({ httpGet: { port, protocol: 'HTTP2' } }, context);
  expect(requests).toHaveLength(3);
  await once(server.close(), 'close');
  await expect(runHook({ httpGet: { port } }, context)).rejects.toThrow('connection refused');
});

it('fails a tcpSocket hook', () =>
  expect(runHook({ tcpSocket: { port: 1 } }, context)).rejects.toThrow('not supported'));

it("reports only the end of a failed hook's output", async () => {
  const stderr = Buffer.from(`${'x'.repeat(3_000_000)}the cause`);
  const cri = { execSync: async () => ({ exitCode: 1, stdout: Buffer.alloc(0), stderr }) };
  const message = await runHook({ exec: { command: ['c'] } }, { ...context, cri }).catch(String);
  expect(message).toContain('the cause');
  expect(message?.length).toBeLessThan(5000);
});
