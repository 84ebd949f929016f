import { type Pod, type Secret, secrets } from '../../../kube/api/core/v1.gen.ts';
import type { Client } from '../../../kube/client/client.ts';

import type { EventRecorder } from '../../../kube/client/recorder.ts';

/** The pod's imagePullSecrets; missing ones are reported in an event. */
export async function pullSecrets(client: Client, recorder: EventRecorder, pod: Pod): Promise<Secret[]> {
  const found: Secret[] = [];
  const missing: string[] = [];
  for (const { name = '' } of pod.spec.imagePullSecrets ?? []) {
    // Charts often render an entry without a name.
    if (name === '') continue;
    try {
      found.push(await client.resource(secrets).get(pod.metadata.namespace ?? '', name));
    } catch {
      missing.push(name);
    }
  }
  if (missing.length) {
    const message = `Unable to retrieve some image pull secrets (${missing.join(', ')}); attempting to pull the image may not succeed.`;
    recorder.event(pod, 'Warning', 'FailedToRetrieveImagePullSecret', message);
  }
  return found;
}
