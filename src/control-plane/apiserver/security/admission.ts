import { WebhookClient } from '../../../kube/component-base/webhook/client.ts';
import type { AdmissionReaders } from '../admission/readers.ts';
import { buildPlugins } from '../admission-plugins/build.ts';
import { defaultOnPlugins } from '../admission-plugins/names.ts';
import type { WebhookCredentials } from '../admission-plugins/webhook-credentials.ts';
import { escalationCheck } from '../authorization/escalation.ts';
import type { RbacAuthorizer } from '../authorization/rbac.ts';
import type { ObjectReader } from '../cache/object-reader.ts';
import { webhookConversion } from '../custom/webhook-conversion.ts';
import type { AdmissionPlugin } from '../interfaces/admission.ts';
import type { Authorizer } from '../interfaces/authorizer.ts';
import { generateName } from '../metadata/names.ts';
import { mutatingAdmissionPolicy } from '../policies/mutating.ts';
import { type PolicyOptions, validatingAdmissionPolicy } from '../policies/validating.ts';
import { type StaticManifests, watchManifests } from '../static-admission/manifests.ts';
import type { StaticPlugin } from '../static-admission/settings.ts';
import { WebhookMetrics } from '../webhooks/metrics.ts';
import { mutatingAdmissionWebhook } from '../webhooks/mutating.ts';
import type { WebhookOptions } from '../webhooks/plugins.ts';
import { serviceResolver } from '../webhooks/services.ts';
import { validatingAdmissionWebhook } from '../webhooks/validating.ts';
import type { Loopback } from './loopback.ts';
import type { SecurityOptions } from './options.ts';

export interface AdmissionParts {
  readonly readers: AdmissionReaders;
  readonly loopback: Loopback;
  readonly authorizer: Authorizer;
  readonly rbac: RbacAuthorizer;
}

export interface Admission {
  readonly webhookClient: WebhookClient;
  readonly webhookMetrics: WebhookMetrics;
  plugins(objects: ObjectReader): readonly AdmissionPlugin[];
  close(): void;
}

export function setUpAdmission(options: SecurityOptions, parts: AdmissionParts): Admission {
  const { clock, log, random, registry } = options;
  const { readers, loopback, authorizer, rbac } = parts;
  const settings = options.admission ?? { plugins: new Set([...defaultOnPlugins, 'NodeRestriction' as const]) };
  const clients: WebhookClient[] = [];
  const newClient = (credentials?: WebhookCredentials): WebhookClient => {
    const resolve = serviceResolver(() => loopback.objects, random, options.podTunnel);
    const client = options.webhookClient ?? new WebhookClient(resolve, clock, credentials);
    clients.push(client);
    return client;
  };
  const webhookClient = newClient();
  const webhookMetrics = new WebhookMetrics(() => loopback.objects);

  const watched: StaticManifests[] = [];

  function plugins(objects: ObjectReader): readonly AdmissionPlugin[] {
    const manifestsOf = (plugin: StaticPlugin) => {
      const given = settings.staticManifests?.get(plugin);
      const manifests = given && watchManifests(plugin, given, { resources: objects.resources, clock, log });
      if (manifests) watched.push(manifests);
      return manifests;
    };
    const policyOptions = (plugin: StaticPlugin): PolicyOptions => ({
      manifests: manifestsOf(plugin),
      model: objects.resources.model,
      objects,
      resources: objects.resources,
      authorizer,
      namespace: (name) => readers.namespace(name) ?? readers.fresh?.namespace(name),
      convert: webhookConversion(webhookClient),
    });
    const webhookOptions = (plugin: StaticPlugin, credentials: WebhookCredentials | undefined): WebhookOptions => ({
      ...policyOptions(plugin),
      client: credentials ? newClient(credentials) : webhookClient,
      metrics: webhookMetrics,
    });
    return buildPlugins({
      readers,
      objects,
      settings,
      authorizer,
      quotaWriter: loopback.quotaWriter,
      serviceAccount: { suffix: () => generateName('', random) },
      resources: () => loopback.core?.resources,
      makeNamespace: (name) => loopback.createNamespace(name),
      clock,
      random,
      registry,
      features: options.features,
      others: {
        ...(objects.resources.find('admissionregistration.k8s.io', 'v1', 'mutatingadmissionpolicies') && {
          MutatingAdmissionPolicy: () => mutatingAdmissionPolicy(policyOptions('MutatingAdmissionPolicy')),
        }),
        MutatingAdmissionWebhook: () =>
          mutatingAdmissionWebhook(webhookOptions('MutatingAdmissionWebhook', settings.mutatingWebhookCredentials)),
        ValidatingAdmissionPolicy: () => validatingAdmissionPolicy(policyOptions('ValidatingAdmissionPolicy')),
        ValidatingAdmissionWebhook: () =>
          validatingAdmissionWebhook(
            webhookOptions('ValidatingAdmissionWebhook', settings.validatingWebhookCredentials),
          ),
      },
      // Kubernetes reports RBAC escalation before validation errors.
      beforeValidation: escalationCheck(rbac, authorizer),
    });
  }

  return {
    webhookClient,
    webhookMetrics,
    plugins,
    close() {
      for (const client of clients) client.close();
      for (const manifests of watched) manifests.stop();
    },
  };
}
