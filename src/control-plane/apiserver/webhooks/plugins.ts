import { isOnByDefault } from '../../../kube/api/feature-gates.ts';
import type { WebhookClient } from '../../../kube/component-base/webhook/client.ts';
import type { ObjectReader } from '../cache/object-reader.ts';
import type { AdmissionOperation } from '../interfaces/admission.ts';
import type { MatchContext } from '../policies/attributes.ts';
import { isAdmissionConfiguration, isReview } from '../policies/exempt.ts';
import type { StaticManifests } from '../static-admission/manifests.ts';
import type { InvocationOptions } from './invocation.ts';
import type { WebhookMetrics } from './metrics.ts';

/** Dependencies of both webhook plugins. */
export interface WebhookOptions extends MatchContext, InvocationOptions {
  readonly objects: ObjectReader;
  /** Objects from files, which also apply to admission configuration. */
  readonly manifests?: StaticManifests | undefined;
  readonly client: WebhookClient;
  readonly metrics: WebhookMetrics;
}

/** From 1.37, webhooks skip reviews. */
export function handlesWebhooks({ model, manifests }: WebhookOptions) {
  const skipsReviews = isOnByDefault('ExcludeAdmissionWebhookVirtualResources', model.minor);
  return (_: AdmissionOperation, group: string, resource: string): boolean =>
    isAdmissionConfiguration(group, resource) ? manifests !== undefined : !(skipsReviews && isReview(group, resource));
}
