/** https://kubernetes.io/docs/reference/access-authn-authz/extensible-admission-controllers/ */

import type {
  MutatingWebhook,
  MutatingWebhookConfiguration,
  ValidatingWebhookConfiguration,
} from '../../../../kube/api/admissionregistration/v1.gen.ts';
import { between, oneOf, present, required, unique } from '../../../../kube/api/validation/constraints.ts';
import { dnsSubdomain, matches } from '../../../../kube/api/validation/formats.ts';
import { labelSelector } from '../../../../kube/api/validation/label-selector.ts';
import {
  define,
  each,
  eachPaced,
  firstError,
  optional,
  pacedValidator,
  rules,
  type Write,
  whenParent,
  withContext,
} from '../../../../kube/api/validation/rules.ts';
import { deepEqual } from '../../../../kube/schema/json/equal.ts';
import { baselineMinor } from '../../../../lib/kubernetes-version.ts';
import { hasKnownReviewVersion, knownReviewVersion, reviewVersion, webhookClient } from '../shared/webhook-client.ts';
import { failurePolicy, matchPolicy, reinvocationPolicy, requestRule } from './admission-matching.ts';
import { limitedExpressions, matchConditions } from './match-conditions.ts';

type Configuration = ValidatingWebhookConfiguration | MutatingWebhookConfiguration;
type Webhooks = readonly MutatingWebhook[];

const harmless = ['None', 'NoneOnDryRun'];

/** Newer rules do not apply to an update of a configuration that already breaks them. */
function exemptions(webhooks: Webhooks, _: unknown, { old, minor = baselineMinor }: Write<Configuration>) {
  const stored: Webhooks = old?.webhooks ?? [];
  return {
    minor,
    sideEffects: stored.some(({ sideEffects }) => !harmless.includes(sideEffects)),
    reviewVersions: stored.some(({ admissionReviewVersions }) => !hasKnownReviewVersion(admissionReviewVersions)),
    names: new Set(stored.map(({ name }) => name)).size < stored.length,
    conditions: deepEqual(
      webhooks.map((one) => one.matchConditions),
      stored.map((one) => one.matchConditions),
    ),
  };
}

const sideEffects = (...values: readonly string[]) =>
  rules<string>(present(`must specify one of ${values.join(', ')}`), oneOf(...values));

const webhook = define<MutatingWebhook, ReturnType<typeof exemptions>>(() => [
  {
    name: required(
      firstError(dnsSubdomain, matches(/\..*\./, 'should be a domain with at least three segments separated by dots')),
    ),
    rules: each(requestRule),
    failurePolicy,
    matchPolicy,
    sideEffects: whenParent(
      (_, exempt) => exempt.sideEffects,
      sideEffects(...harmless, 'Some', 'Unknown'),
      sideEffects(...harmless),
    ),
    timeoutSeconds: between(1, 30, 'the timeout value must be between 1 and 30 seconds'),
    namespaceSelector: labelSelector,
    objectSelector: labelSelector,
    reinvocationPolicy,
    clientConfig: webhookClient,
    matchConditions: whenParent(
      (_, exempt) => !exempt.conditions,
      withContext(
        (_list: unknown, _: unknown, { minor }: ReturnType<typeof exemptions>) => ({ params: false, minor }),
        matchConditions,
      ),
    ),
    admissionReviewVersions: required(
      [each(reviewVersion), whenParent((_, exempt) => !exempt.reviewVersions, knownReviewVersion)],
      'must specify one of v1, v1beta1',
    ),
  },
  { name: whenParent((_, exempt) => !exempt.names, optional(unique())) },
]);

export const validateWebhooks = pacedValidator<Configuration>(() => ({
  webhooks: firstError(
    limitedExpressions<Configuration, 'webhooks'>('webhooks'),
    withContext(exemptions, eachPaced(webhook)),
  ),
}));
