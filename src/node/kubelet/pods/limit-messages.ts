import type { ContainerState, ContainerStatus, Pod } from '../../../kube/api/core/v1.gen.ts';
import { allContainers } from '../../../kube/api/helpers/pod-containers.ts';
import { memoized } from '../../../lib/collections/lookup.ts';

/** https://kubernetes.io/docs/tasks/debug/debug-application/determine-reason-pod-failure/ */
const POD_TERMINATION_MESSAGE_BYTES = 12 * 1024;
const WAITING_MESSAGE_BYTES = 8 * 1024;

const shareOf = memoized((pod: Pod) => Math.floor(POD_TERMINATION_MESSAGE_BYTES / allContainers(pod).length));

/** Truncates container-supplied messages, because the API server rejects an oversized status. */
export function limitMessages(pod: Pod, status: ContainerStatus): ContainerStatus {
  const limit = (state: ContainerState): ContainerState => {
    const { terminated, waiting } = state;
    if (terminated?.message) return { terminated: { ...terminated, message: head(terminated.message, shareOf(pod)) } };
    return waiting?.message
      ? { waiting: { ...waiting, message: head(waiting.message, WAITING_MESSAGE_BYTES) } }
      : state;
  };
  return { ...status, state: limit(status.state), lastState: limit(status.lastState) };
}

/** Cuts between characters. */
function head(text: string, bytes: number): string {
  if (Buffer.byteLength(text) <= bytes) return text;
  return text.slice(0, new TextEncoder().encodeInto(text, new Uint8Array(bytes)).read);
}
