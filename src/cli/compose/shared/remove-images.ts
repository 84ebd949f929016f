// `down --rmi`.

import type { Project } from '../../../compose/model/types.ts';
import { type Connection, type FoundWorkload, serviceOf } from '../../../compose/run/inventory.ts';
import type { ClusterImages } from '../../../host/images/images.ts';
import { findImage } from '../../../host/images/lookup.ts';
import { ImageInUseError } from '../../../kubelet/images/inventory.ts';

export interface ImageSelection {
  readonly rmi: 'local' | 'all';
  /** Only these services. */
  readonly services?: ReadonlySet<string>;
  /** Without it, the workloads say which images the services have. */
  readonly file: Project | undefined;
  readonly workloads: readonly Pick<FoundWorkload, 'metadata' | 'template'>[];
}

export function imagesToRemove(project: string, { rmi, services, file, workloads }: ImageSelection): string[] {
  const all =
    file?.services.map(({ name, image, imagePolicy }) => ({ name, image, isLocal: !imagePolicy.isNamed })) ??
    workloads.flatMap((workload) =>
      (workload.template.spec?.containers ?? []).map(({ image = '', imagePullPolicy }) => {
        const name = serviceOf(workload) ?? '';
        return { name, image, isLocal: imagePullPolicy === 'Never' && image === `${project}-${name.toLowerCase()}` };
      }),
    );
  const chosen = all.filter(({ name, isLocal }) => (services?.has(name) ?? true) && (rmi === 'all' || isLocal));
  return [...new Set(chosen.map(({ image }) => image))];
}

/** As in Docker Compose, an image that another container uses is kept, and that is no error. */
export async function removeImages(
  { report, reportDocker }: Pick<Connection, 'report' | 'reportDocker'>,
  images: Pick<ClusterImages, 'list' | 'remove'>,
  names: readonly string[],
): Promise<void> {
  for (const name of names) {
    if (!findImage(await images.list(), name)) continue;
    try {
      await images.remove(name, false);
      report(`${name}: removed`);
      reportDocker?.(` Image ${name} Removed`);
    } catch (error) {
      if (!(error instanceof ImageInUseError)) throw error;
      report(`Kept the image ${name}, since a pod uses it`);
    }
  }
}
