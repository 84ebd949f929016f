// The proxy variables of containers. They are in a Secret, so a password is in no pod, and a change replaces no container.
import { secrets } from '../../../kube/api/core/v1.gen.ts';
import { inBothCases, joinExceptions } from '../../../lib/net/proxy/variables.ts';
import type { Project, Service } from '../model/types.ts';
import { type Manifest, manifest, objectName } from './manifest.ts';
import { containerDnsName } from './services.ts';

function namesOf(project: string, service: Service): (string | undefined)[] {
  const { aliases, containerName, hostname, gatewayHosts } = service.networking;
  const containers = Array.from({ length: service.deploy.replicas }, (_, i) =>
    containerDnsName(project, service, i + 1),
  );
  return [...aliases, containerName, hostname, ...containers, ...gatewayHosts.map(({ host }) => host)];
}

/** Unlike Docker Compose, it adds the project's own names to NO_PROXY. */
export function withProxy(project: Project, given: Readonly<Record<string, string>>): Project {
  const own = [...project.declared, ...project.services.flatMap((service) => namesOf(project.name, service))];
  const all = Object.entries({ ...given, ...inBothCases({ NO_PROXY: joinExceptions(given.NO_PROXY, ...own) }) });
  const proxyOf = ({ name, process }: Service) => {
    // A service that sets one spelling must not find another value in the other.
    const named = [...process.environment.keys(), ...(process.valueless ?? [])].map((key) => key.toUpperCase());
    const variables = new Map(all.filter(([key]) => !named.includes(key.toUpperCase())));
    return { secret: objectName(`skiff-proxy-${name}`), variables };
  };
  return { ...project, services: project.services.map((service) => ({ ...service, proxy: proxyOf(service) })) };
}

export function proxyManifests(project: string, { name, at, proxy }: Service): Manifest[] {
  if (!proxy) return [];
  const data = Object.fromEntries(
    [...proxy.variables].map(([key, value]) => [key, Buffer.from(value).toString('base64')]),
  );
  return [manifest(secrets, { project, name: proxy.secret, at, service: name }, { data })];
}
