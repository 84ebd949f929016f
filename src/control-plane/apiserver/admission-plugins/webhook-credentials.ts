import { isAbsolute } from 'node:path';
import { type KubeconfigUser, readKubeconfigUsers } from '../../../kube/component-base/webhook/kubeconfig.ts';
import { aggregate, fieldErrors, Path } from '../../../kube/schema/errors/field-error.ts';
import type { PluginConfigurations } from '../admission/plugin-configuration.ts';
import { webhookConfiguration } from '../static-admission/settings.ts';

/** Client credentials for a webhook by "HOST:PORT". */
export type WebhookCredentials = (host: string) => KubeconfigUser | undefined;

/**
 * Reads the users in a webhook plugin's kubeconfig. Each is named after the servers it is for: "webhook.ns.svc",
 * "webhook.example.com:8443", "*.example.com", "*".
 * https://kubernetes.io/docs/reference/access-authn-authz/extensible-admission-controllers/#authenticate-apiservers
 */
export function readWebhookCredentials(
  configurations: PluginConfigurations,
  plugin: 'MutatingAdmissionWebhook' | 'ValidatingAdmissionWebhook',
): WebhookCredentials | undefined {
  const { kubeConfigFile: file } = configurations.of(plugin, webhookConfiguration) ?? {};
  if (!file) return undefined;
  if (!isAbsolute(file)) {
    const problem = fieldErrors.invalid(Path.of('kubeConfigFile'), file, 'must be an absolute file path');
    throw configurations.refuse(plugin, aggregate([problem]));
  }
  const { users, current } = readKubeconfigUsers(file, `--admission-control-config-file: ${plugin}`);
  return (host) => {
    const bare = host.endsWith(':443') ? host.slice(0, -':443'.length) : undefined;
    for (const name of [...namesFor(host), ...(bare === undefined ? [] : namesFor(bare)), '*']) {
      const user = users.get(name);
      if (user) return user;
    }
    return current === undefined ? undefined : users.get(current);
  };
}

/** "a.b.c", "*.b.c", "*.c" */
function namesFor(host: string): string[] {
  const parts = host.split('.');
  return [host, ...parts.slice(1).map((_, i) => `*.${parts.slice(i + 1).join('.')}`)];
}
