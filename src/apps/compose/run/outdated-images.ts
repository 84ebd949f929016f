// A pull notes on each running pod which image its tag now means, and `up` replaces the pods that run another.

import { emulationOf } from '../../../kube/api/contracts/emulation.ts';
import { type Pod, pods } from '../../../kube/api/core/v1.gen.ts';
import { isPodTerminating } from '../../../kube/api/helpers/pod-status.ts';
import { unlessNotFound } from '../../../kube/api/machinery/errors.ts';
import { digest, objectName } from '../convert/manifest.ts';
import type { Service } from '../model/types.ts';
import { type Connection, type FoundWorkload, listOwn } from './inventory.ts';

/** On a pod: "TIME IMAGE_ID" of the last pull of a container's image on its node. */
const pulledAnnotation = (container: string) => `pulled.compose.skiff.dev/${container}`;
/** On a pod template. It changes when a pull has outdated the container, and is absent until then. */
const generationAnnotation = (container: string) => `image-generation.compose.skiff.dev/${container}`;

/** An image that is in several repositories may be reported under any of them. */
const digestOf = (imageId: string) => imageId.replace(/^.*@/, '');

export async function recordPull(
  connection: Connection,
  image: string,
  node: string,
  imageId: string,
  emulated?: string,
): Promise<void> {
  const { client, clock, project } = connection;
  const note = `${new Date(clock.now()).toISOString()} ${digestOf(imageId)}`;
  for (const { metadata, spec } of await listOwn(connection, pods)) {
    const names = spec.containers.flatMap((container) => (container.image === image ? container.name : []));
    if (spec.nodeName !== node || names.length === 0 || emulationOf({ spec }) !== emulated) continue;
    const body = { metadata: { annotations: Object.fromEntries(names.map((name) => [pulledAnnotation(name), note])) } };
    await client
      .resource(pods)
      .patch(objectName(project), metadata.name, { type: 'merge', body })
      .catch(unlessNotFound);
  }
}

/** The time of the last pull of the image that one of the pods has noted; -Infinity if none has. */
export const lastPullOf = (all: readonly Pod[], image: string): number =>
  Math.max(
    ...all.flatMap(({ metadata, spec }) =>
      spec.containers.flatMap((container) => {
        const [time] = metadata.annotations?.[pulledAnnotation(container.name)]?.split(' ') ?? [];
        return time && container.image === image ? Date.parse(time) || [] : [];
      }),
    ),
  );

function outdatingPull(pod: Pod, container: string): string | undefined {
  const note = pod.metadata.annotations?.[pulledAnnotation(container)];
  const running = pod.status.containerStatuses?.find(({ name }) => name === container)?.imageID;
  return note && running && !isPodTerminating(pod) && !note.endsWith(` ${digestOf(running)}`) ? note : undefined;
}

/** The service as `up` runs it. `up` has done its pulls by then, and as in Docker a restart does not pull. */
export function withPulledImage(service: Service, all: readonly Pod[], workloads: readonly FoundWorkload[]): Service {
  const container = objectName(service.name);
  const key = generationAnnotation(container);
  const [note] = all
    .flatMap((pod) => outdatingPull(pod, container) ?? [])
    .sort()
    .slice(-1);
  const generation = note
    ? digest(note)
    : workloads.map(({ template }) => template.metadata?.annotations?.[key]).find(Boolean);
  return {
    ...service,
    pullPolicy: service.pullPolicy === 'always' ? 'missing' : service.pullPolicy,
    annotations: generation ? new Map([...service.annotations, [key, generation]]) : service.annotations,
  };
}
