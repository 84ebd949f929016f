/** The settings of manifest-based admission in --admission-control-config-file. */

import { isAbsolute } from 'node:path';
import { configKind } from '../../../kube/component-base/config-file/kinds.ts';
import { aggregate, fieldErrors, Path } from '../../../kube/schema/errors/field-error.ts';
import { isJsonObject } from '../../../kube/schema/json/json.ts';
import type { PluginConfigurations } from '../admission/plugin-configuration.ts';

export const staticPlugins = [
  'MutatingAdmissionPolicy',
  'MutatingAdmissionWebhook',
  'ValidatingAdmissionPolicy',
  'ValidatingAdmissionWebhook',
] as const;

export type StaticPlugin = (typeof staticPlugins)[number];

const orders = ['ByName', 'StaticFirst', 'StaticLast'] as const;

/** Where static webhooks run among those of the API. */
export type StaticOrder = (typeof orders)[number];

export interface StaticSettings {
  readonly directory: string;
  readonly order: StaticOrder | undefined;
}

interface Configuration {
  readonly kubeConfigFile?: string;
  readonly staticManifestsDir?: string;
  readonly staticOrder?: string;
}

const text = { type: 'string' } as const;

export const webhookConfiguration = configKind<Configuration>('WebhookAdmissionConfiguration', {
  'apiserver.config.k8s.io/v1': {
    WebhookAdmissionConfiguration: { kubeConfigFile: text, staticManifestsDir: text, staticOrder: text },
  },
});

const policyConfiguration = (kind: string) =>
  configKind<Configuration>(kind, { 'apiserver.config.k8s.io/v1': { [kind]: { staticManifestsDir: text } } });

function configurationOf(configurations: PluginConfigurations, plugin: StaticPlugin): Configuration | undefined {
  if (plugin.endsWith('Webhook')) return configurations.of(plugin, webhookConfiguration);
  // A policy plugin has no other setting, and any section without this one is accepted.
  const isSet = configurations.check(plugin, (value) => isJsonObject(value) && value.staticManifestsDir);
  return isSet ? configurations.of(plugin, policyConfiguration(`${plugin}Configuration`)) : undefined;
}

export function readStaticSettings(
  configurations: PluginConfigurations,
  plugin: StaticPlugin,
): StaticSettings | undefined {
  const { staticManifestsDir: directory, staticOrder } = configurationOf(configurations, plugin) ?? {};
  const refusal = (field: string, value: string, why: string) =>
    configurations.refuse(plugin, aggregate([fieldErrors.invalid(Path.of(field), value, why)]));
  const allowed = plugin === 'MutatingAdmissionWebhook' ? orders : (['StaticFirst'] as const);
  const order = allowed.find((one) => one === staticOrder);
  if (staticOrder && !order) throw refusal('staticOrder', staticOrder, `must be ${allowed.join(' or ')}`);
  if (order && !directory) throw refusal('staticOrder', order, 'may only be set when staticManifestsDir is set');
  if (!directory) return undefined;
  if (!isAbsolute(directory)) throw refusal('staticManifestsDir', directory, 'must be an absolute file path');
  return { directory, order };
}
