import { signalNumber, stopSignalAnnotation } from '../../../kube/api/contracts/container-options.ts';
import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import type { AnyContainer } from '../../../kube/api/helpers/pod-containers.ts';
import { type CriClient, ignoreNotFound } from '../../container-runtime/cri/client.ts';
import type { RuntimeContainer } from '../container/state.ts';

/** The signal that replaces the image's. The kubelet sends it itself, because containerd 2.1 ignores CRI's field. */
export const stopSignalOf = (pod: Pod, { name, lifecycle }: AnyContainer): string | undefined =>
  lifecycle?.stopSignal ?? pod.metadata.annotations?.[stopSignalAnnotation(name)];

/** Stops a container with the signal that it was created with. */
export async function stopWithRecordedSignal(
  cri: Pick<CriClient, 'signalContainer' | 'stopContainer'>,
  { id, stopSignal = '' }: RuntimeContainer,
  seconds: number,
): Promise<void> {
  const signal = seconds > 0 ? signalNumber(stopSignal) : undefined;
  // If the signal cannot be sent, the container gets the image's.
  const isSignalled =
    signal !== undefined &&
    (await cri.signalContainer(id, signal, seconds).then(
      () => true,
      () => false,
    ));
  await cri.stopContainer(id, isSignalled ? 0 : seconds).catch(ignoreNotFound);
}
