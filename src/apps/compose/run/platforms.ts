import type { KubeObject } from '../../../kube/api/machinery/resource.ts';
import { ComposeError } from '../file/tree.ts';
import { platformConstraints } from '../model/platform.ts';
import type { Service } from '../model/types.ts';

/** Refuses a service whose `platform` no node has, since its pod would wait for one. */
export function checkPlatforms(services: readonly Service[], nodes: readonly Pick<KubeObject, 'metadata'>[]): void {
  const labels = nodes.map(({ metadata }) => metadata.labels ?? {});
  for (const { platform, replicas } of services.map(({ deploy }) => deploy)) {
    if (!platform || replicas === 0 || labels.length === 0) continue;
    const constraints = platformConstraints(platform);
    if (labels.some((node) => constraints.every(({ label, value }) => node[label] === value))) continue;
    const own = new Set(labels.map((node) => `${node['kubernetes.io/os']}/${node['kubernetes.io/arch']}`));
    const wanted = [platform.os, platform.architecture ?? []].flat().join('/');
    throw new ComposeError(
      platform.at,
      `no node is ${wanted}, and Skiff does not emulate platforms: remove the key to run the image for ${[...own].join(' or ')}, or join such a node`,
    );
  }
}
