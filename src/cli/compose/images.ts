import type { Service } from '../../compose/model/types.ts';
import type { LocalImage } from '../../compose/run/plan.ts';
import { clusterPaths } from '../../data-dir/paths.ts';
import type { ProjectFlags } from './flags.ts';

export async function prepareImages(
  { dataDir, kubeconfig, build: rebuild }: ProjectFlags & { readonly build?: boolean },
  services: readonly Service[],
): Promise<Map<string, LocalImage>> {
  const local = new Map<string, LocalImage>();
  const builds = new Map(
    services.flatMap((service) => (service.build ? [[service.image, { ...service, build: service.build }]] : [])),
  );
  if (builds.size === 0 && kubeconfig !== undefined) return local;
  const [{ withClusterImages }, { buildImage, findImage, imageConfiguration }] = await Promise.all([
    import('../../host/images/images.ts'),
    import('../../host/images/image-build.ts'),
  ]);
  await withClusterImages(dataDir, async (images) => {
    const before = await images.list();
    for (const [image, { name, build, alwaysBuild }] of builds) {
      if (!rebuild && !alwaysBuild && findImage(before, image)) continue;
      console.error(`${name}: building ${image}`);
      await buildImage(clusterPaths(dataDir), images, image, build);
    }
    const present = await images.list();
    const loaded = present.filter((image) => image.loaded);
    for (const { image } of services) {
      const found = findImage(loaded, image) ?? findImage(present, image);
      if (!found || local.has(image)) continue;
      const configuration = await imageConfiguration(clusterPaths(dataDir), found).catch((error: unknown) => {
        // Only another node may have pulled it. That node reports its volumes.
        if (found.loaded) throw error;
      });
      local.set(image, { id: found.id, configuration, pulled: !found.loaded });
    }
  }).catch((error: unknown) => {
    // Without builds, a server that has no node on this machine is fine.
    if (builds.size > 0) throw error;
  });
  return local;
}
