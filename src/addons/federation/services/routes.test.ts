import { expect, test } from 'vitest';
import { probePod } from './routes.ts';

test('the pod that probes a route keeps trying, and is replaced for another endpoint', () => {
  const tcpSocket = { host: '192.0.2.1', port: 80 };
  const [key, target] = probePod('hub', 'a', tcpSocket);
  expect(target).toMatchObject({
    manifest: {
      spec: { containers: [{ startupProbe: { tcpSocket, periodSeconds: 2, failureThreshold: 2 ** 31 - 1 } }] },
    },
  });
  expect(JSON.stringify(target)).toContain('192.0.2.1:80');
  expect(probePod('hub', 'a', { ...tcpSocket, port: 81 })[0]).toBe(key);
});
