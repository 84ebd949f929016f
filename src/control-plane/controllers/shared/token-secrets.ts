import { type Secret, secrets } from '../../../kube/api/core/v1.gen.ts';
import type { Informer, InformerFactory } from '../../../kube/client/informer.ts';

/** An informer of all Secrets would keep a parsed copy of each, such as those of Helm's releases. */
export const tokenSecrets = (informers: InformerFactory): Informer<Secret> =>
  informers.informer(secrets, { fieldSelector: 'type=kubernetes.io/service-account-token' });
