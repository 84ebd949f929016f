import { EMULATED_ARCH_LABEL, orEmulate } from '../../../kube/api/contracts/emulation.ts';
import { nodes as nodeType } from '../../../kube/api/core/v1.gen.ts';
import type { KubeObject } from '../../../kube/api/machinery/resource.ts';
import { ComposeError } from '../file/tree.ts';
import { DEFAULT_PLATFORM_VARIABLE, platformConstraints, platformName } from '../model/platform.ts';
import type { Build, Platform, Service } from '../model/types.ts';
import type { Connection } from './inventory.ts';

/**
 * A service whose `platform` no node has moves to the nodes that emulate it. If there are none it is refused, since its
 * pod would wait for ever.
 */
export function placePlatforms(
  services: readonly Service[],
  nodes: readonly Pick<KubeObject, 'metadata'>[],
): Service[] {
  const labels = nodes.map(({ metadata }) => metadata.labels ?? {});
  return services.map((service) => {
    const { platform, replicas } = service.deploy;
    if (!platform || labels.length === 0) return service;
    const constraints = platformConstraints(platform);
    if (labels.some((node) => constraints.every(({ label, value }) => node[label] === value))) return service;
    const { os, architecture } = platform;
    if (os === 'linux' && architecture && labels.some((node) => node[EMULATED_ARCH_LABEL] === architecture))
      return emulate(service, platform, architecture);
    if (replicas === 0) return service;
    const own = new Set(labels.map((node) => `${node['kubernetes.io/os']}/${node['kubernetes.io/arch']}`));
    const name = platformName(platform);
    const [wanted, remedy] = platform.isDefault
      ? [`${name}, which ${DEFAULT_PLATFORM_VARIABLE} asks for`, 'unset the variable']
      : [name, 'remove the key'];
    throw new ComposeError(
      platform.at,
      `no node is or emulates ${wanted}: ${remedy} to run the image for ${[...own].join(' or ')}, or join such a node${orEmulate(name)}`,
    );
  });
}

function emulate(service: Service, platform: Platform, emulated: string): Service {
  const withPlatform = (build: Build | undefined): Build | undefined =>
    build && {
      ...build,
      platform: platformName(platform),
      needs: build.needs.map((base) => ({ ...base, build: withPlatform(base.build) })),
    };
  // The first constraint is that of the platform.
  const constraints = service.deploy.constraints.with(0, { label: EMULATED_ARCH_LABEL, equals: true, value: emulated });
  return {
    ...service,
    build: withPlatform(service.build),
    deploy: { ...service.deploy, platform: { ...platform, emulated }, constraints },
  };
}

export async function placeOnCluster(
  { client }: Pick<Connection, 'client'>,
  services: readonly Service[],
): Promise<readonly Service[]> {
  if (!services.some(({ deploy }) => deploy.platform)) return services;
  return placePlatforms(services, (await client.resource(nodeType).list('')).items);
}
