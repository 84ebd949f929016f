import type {
  MutatingWebhookConfiguration,
  RuleWithOperations,
  ValidatingWebhook,
  ValidatingWebhookConfiguration,
} from '../../../../kube/api/admissionregistration/v1.gen.ts';
import { isOnByDefault } from '../../../../kube/api/feature-gates.ts';
import type { Mutable } from '../../../../kube/api/machinery/resource.ts';
import { baselineMinor } from '../../../../lib/kubernetes-version.ts';
import { reviewsAmong } from '../../policies/exempt.ts';
import { validateWebhooks } from '../../validation/admission/admission.ts';
import { age } from '../shared/cells.ts';
import { define } from '../shared/define.ts';
import { countsChanges } from '../shared/spec-and-status.ts';

export function setRuleDefaults(rules: readonly Mutable<RuleWithOperations>[] | undefined): void {
  for (const rule of rules ?? []) rule.scope ??= '*';
}

/** For validating and mutating webhooks. */
function setWebhookDefaults(webhook: Mutable<ValidatingWebhook>): void {
  webhook.failurePolicy ??= 'Fail';
  webhook.matchPolicy ??= 'Equivalent';
  webhook.namespaceSelector ??= {};
  webhook.objectSelector ??= {};
  webhook.timeoutSeconds ??= 10;
  setRuleDefaults(webhook.rules);
  const { service } = webhook.clientConfig;
  if (service) service.port ??= 443;
}

/** From 1.37, webhooks are not called for token and access reviews. */
function reviewWarnings(
  { webhooks = [] }: Pick<ValidatingWebhookConfiguration, 'webhooks'>,
  _old: unknown,
  minor = baselineMinor,
): string[] {
  if (!isOnByDefault('ExcludeAdmissionWebhookVirtualResources', minor)) return [];
  return webhooks.flatMap(({ rules = [] }, i) =>
    rules.flatMap(({ apiGroups = [], resources = [] }, j) =>
      reviewsAmong(apiGroups, resources).map(
        (name) =>
          `webhooks[${i}].rules[${j}]: ${name} is excluded from admission webhooks; this rule will have no effect`,
      ),
    ),
  );
}

/** https://kubernetes.io/docs/reference/access-authn-authz/extensible-admission-controllers/ */
export const validatingWebhookConfiguration = define<ValidatingWebhookConfiguration>({
  validateCreate: (configuration, context) => validateWebhooks(configuration, undefined, context),
  validateUpdate: validateWebhooks,
  ...countsChanges,
  warnings: reviewWarnings,
  setDefaults: ({ webhooks }) => {
    for (const webhook of webhooks ?? []) setWebhookDefaults(webhook);
  },
  tableCells: (config, now) => [config.metadata.name, config.webhooks?.length ?? 0, age(config, now)],
  allowUnconditionalUpdate: false,
});

export const mutatingWebhookConfiguration = define<MutatingWebhookConfiguration>({
  validateCreate: (configuration, context) => validateWebhooks(configuration, undefined, context),
  validateUpdate: validateWebhooks,
  ...countsChanges,
  warnings: reviewWarnings,
  setDefaults: ({ webhooks }) => {
    for (const webhook of webhooks ?? []) {
      setWebhookDefaults(webhook);
      webhook.reinvocationPolicy ??= 'Never';
    }
  },
  tableCells: (config, now) => [config.metadata.name, config.webhooks?.length ?? 0, age(config, now)],
  allowUnconditionalUpdate: false,
});
