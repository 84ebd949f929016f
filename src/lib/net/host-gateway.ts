import { isIPv4 } from 'node:net';

/** The names under which Docker's and Podman's containers know the machine that runs them. */
export const HOST_NAMES = ['host.docker.internal', 'host.containers.internal'] as const;

/** The IPv4 address that the text of a hosts(5) file has for one of those names. */
export function hostGatewayIn(hosts: string): string | undefined {
  const entries = hosts.split('\n').map((line) => line.replace(/#.*/s, '').trim().split(/\s+/));
  const isGateway = ([address = '', ...names]: readonly string[]) =>
    isIPv4(address) && !address.startsWith('127.') && HOST_NAMES.some((name) => names.includes(name));
  return entries.find(isGateway)?.[0];
}
