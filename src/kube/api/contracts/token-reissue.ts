// How a command has kubelets replace the service account tokens of running pods, as after a change of the signing key.
import type { KubeObject } from '../machinery/resource.ts';

/** On a Node. Each new value is a request. */
export const REISSUE_TOKENS_ANNOTATION = 'skiff.dev/reissue-tokens';
/** The kubelet copies the request here, once all its pods have new tokens. */
export const TOKENS_REISSUED_ANNOTATION = 'skiff.dev/tokens-reissued';

/** The request that the node has not answered yet. */
export function pendingReissue({ metadata: { annotations = {} } }: Pick<KubeObject, 'metadata'>): string | undefined {
  const request = annotations[REISSUE_TOKENS_ANNOTATION];
  return request === annotations[TOKENS_REISSUED_ANNOTATION] ? undefined : request;
}
