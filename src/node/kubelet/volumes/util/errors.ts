import { quote } from '../../../../kube/schema/messages/quote.ts';
import { rpcMessage } from '../../../container-runtime/util/rpc-error.ts';

const pending = (volume: string, unattached: string, unresolved: string, why: string) =>
  `unmounted volumes=[${volume}], unattached volumes=[${unattached}], failed to process volumes=[${unresolved}]: ${why}`;

const unable = (...details: Parameters<typeof pending>) => `Unable to attach or mount volumes: ${pending(...details)}`;

/** A volume cannot be resolved. The message is that of a FailedMount event. */
export class UnresolvedVolumeError extends Error {
  constructor(volume: string, why: string) {
    super(unable(volume, '', volume, why));
    this.name = 'UnresolvedVolumeError';
  }
}

/** The FailedMount error for an attach timeout. */
export const notAttached = (volume: string): Error =>
  new Error(unable(volume, volume, '', 'context deadline exceeded'));

/** The node can attach no more volumes. That fails the pod, so that its controller can replace it on another node. */
export class AttachLimitError extends Error {
  override readonly name = 'AttachLimitError';
  readonly reason = 'VolumeAttachmentLimitExceeded';

  constructor(volume: string) {
    const details = pending(volume, volume, '', 'context deadline exceeded');
    super(`Node has reached its volume attachment limit, rejecting pod. ${details}`);
  }
}

/** A failed volume operation, with the message of a FailedMount event. */
export class VolumeError extends Error {
  constructor(step: string, volume: string, cause: unknown) {
    super(`${step} failed for volume ${quote(volume)} : ${rpcMessage(cause)}`, { cause });
    this.name = 'VolumeError';
  }
}

export const noPlugin = (volume: string): Error =>
  new UnresolvedVolumeError(
    volume,
    `failed to get Plugin from volumeSpec for volume ${quote(volume)} err=no volume plugin matched; this node has no in-tree plugin for that type, so use a CSI driver`,
  );

/** Several of a pod's volumes failed. Each error gets its own event. */
export class VolumeErrors extends AggregateError {
  override readonly name = 'VolumeErrors';
}
