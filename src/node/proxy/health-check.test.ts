import { expect, test } from 'vitest';
import { freePort } from '../../../test/support/free-port.ts';
import { makeService, makeSlice } from '../../../test/support/proxy-fixtures.ts';
import { realClock } from '../../lib/async/clock.ts';
import { HealthCheckServers, healthCheckOf } from './health-check.ts';

const spec = { type: 'LoadBalancer', externalTrafficPolicy: 'Local', healthCheckNodePort: 31000 } as const;

test('counts ready endpoints of this node', () => {
  const slices = [
    makeSlice('web', [
      { ip: '10.244.0.1', nodeName: 'here' },
      { ip: '10.244.0.2', nodeName: 'here', conditions: { ready: false } },
      { ip: '10.244.1.1', nodeName: 'there' },
    ]),
    makeSlice('web', [{ ip: '10.244.0.1', nodeName: 'here' }], { suffix: 'b' }),
  ];
  expect(healthCheckOf(makeService('web', spec), slices, 'here')).toEqual({
    port: 31000,
    localEndpoints: { IPv4: 1, IPv6: 1 },
  });
  expect(
    healthCheckOf(makeService('web', { ...spec, externalTrafficPolicy: 'Cluster' }), slices, 'here'),
  ).toBeUndefined();
  expect(healthCheckOf(makeService('web', { ...spec, type: 'NodePort' }), slices, 'here')).toBeUndefined();
});

test('counts each family by itself, and no endpoint that the rules cannot use', () => {
  const dualStack = makeService('web', {
    ...spec,
    ipFamilies: ['IPv4', 'IPv6'],
    clusterIPs: ['10.96.0.50', 'fd00::50'],
  });
  const here = (ip: string) => [{ ip, nodeName: 'here' }];
  const unusable = makeSlice('web', here('10.244.0.2'), { suffix: 'b' });
  const slices = [
    makeSlice('web', here('10.244.0.1'), { ports: [{ name: '', protocol: 'TCP' }] }),
    { ...unusable, metadata: { ...unusable.metadata, labels: { 'service.kubernetes.io/headless': '' } } },
    makeSlice('web', here('fd00:244::1'), { addressType: 'IPv6', suffix: 'c' }),
  ];
  expect(healthCheckOf(dualStack, slices, 'here')?.localEndpoints).toEqual({ IPv4: 0, IPv6: 1 });
});

test('serves the local endpoint count on the health check node port, and closes it on removal', async () => {
  const port = await freePort();
  const servers = new HealthCheckServers(['127.0.0.1'], {
    clock: realClock,
    isProxyHealthy: () => true,
    onError: expect.unreachable,
  });
  const ask = async () => {
    const response = await fetch(`http://127.0.0.1:${port}/healthz`, { headers: { connection: 'close' } });
    return [response.status, response.headers.get('x-load-balancing-endpoint-weight'), await response.json()];
  };
  const body = (localEndpoints: number) => ({
    service: { namespace: 'default', name: 'web' },
    localEndpoints,
    serviceProxyHealthy: true,
  });
  servers.set('default/web', { port, localEndpoints: { IPv4: 2, IPv6: 0 } });
  expect(await ask()).toEqual([200, '2', body(2)]);
  servers.set('default/web', { port, localEndpoints: { IPv4: 0, IPv6: 2 } });
  expect(await ask()).toEqual([503, '0', body(0)]);
  servers.set('default/web', undefined);
  await expect(ask()).rejects.toThrow();
  servers.close();
});
