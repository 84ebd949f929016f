import { expect, it } from 'vitest';
import { hostGatewayIn } from './host-gateway.ts';

it.each([
  ['127.0.0.1\tlocalhost\n172.17.0.1\thost.docker.internal\n', '172.17.0.1'],
  ['fdc4::254 host.docker.internal\r\n192.168.65.254 host.docker.internal\r\n', '192.168.65.254'],
  ['\t10.88.0.1 gateway host.containers.internal # Podman', '10.88.0.1'],
  ['# 10.0.0.1 host.docker.internal\n10.0.0.2 other # host.docker.internal', undefined],
  // Developers add this for their own programs. In a pod, it would be the pod.
  ['127.0.0.1 host.docker.internal', undefined],
])('reads %j', (text, expected) => {
  expect(hostGatewayIn(text)).toBe(expected);
});
