import { dirname, resolve } from 'node:path';
import * as v from 'valibot';
import { readBounded } from '../../../lib/fs/text-file.ts';
import { listOf, recordOf } from '../../../lib/validate.ts';
import type { JsonObject } from '../../schema/json/json.ts';
import type { ClientConfig, Impersonation } from './config.ts';
import { KubeconfigDocument } from './kubeconfig-document.ts';
import { followPemFiles } from './pem-files.ts';

/** A user's kubeconfig may embed the certificates of thousands of clusters. */
export const MAX_KUBECONFIG_BYTES = 64 * 1024 * 1024;

/**
 * Reads the cluster, user and namespace of a kubeconfig context (default: current-context). Paths are relative to the
 * file. Supports client certificates, tokens and token files; throws for exec plugins, auth providers and passwords.
 * https://kubernetes.io/docs/concepts/configuration/organize-cluster-access-kubeconfig/
 */
export function loadKubeconfig(file: string, context?: string): ClientConfig {
  return parseKubeconfig(readBounded(file, MAX_KUBECONFIG_BYTES), {
    directory: dirname(resolve(file)),
    context,
    source: file,
  });
}

export interface KubeconfigOptions {
  /** Base directory for relative paths. */
  readonly directory: string;
  readonly context?: string;
  /** Named in error messages. */
  readonly source?: string;
}

export function parseKubeconfig(text: string, options: KubeconfigOptions): ClientConfig {
  const document = new KubeconfigDocument(text, options.source ?? 'kubeconfig', options.directory);
  const selected = selectContext([document], options.context);
  refuseFields(selected.user, ['exec', 'auth-provider', 'username']);
  return clientConfigOf(selected);
}

/** A named context, cluster or user, and the file that defines it. */
export interface KubeconfigSection {
  readonly document: KubeconfigDocument;
  /** For error messages: `user "alice"`. */
  readonly title: string;
  readonly fields: JsonObject;
}

export type SelectedContext = Readonly<Record<'context' | 'cluster' | 'user', KubeconfigSection>>;

/** As in kubectl, the first document that defines a name or `current-context` wins. */
export function selectContext(
  documents: readonly [KubeconfigDocument, ...KubeconfigDocument[]],
  name = documents.map((one) => one.string(one.root, 'current-context')).find(Boolean),
): SelectedContext {
  const [first] = documents;
  if (!name) throw first.error('current-context is not set');
  const section = (kind: keyof SelectedContext, name = ''): KubeconfigSection => {
    const document = documents.find((one) => one.find(kind, name)) ?? first;
    const isAnonymous = kind === 'user' && name === '';
    return { document, title: `${kind} "${name}"`, fields: isAnonymous ? {} : document.entry(kind, name) };
  };
  const context = section('context', name);
  const linked = (kind: 'cluster' | 'user') => section(kind, context.document.string(context.fields, kind));
  return { context, cluster: linked('cluster'), user: linked('user') };
}

export function refuseFields({ document, title, fields }: KubeconfigSection, names: readonly string[]): void {
  const used = names.find((name) => fields[name]);
  if (used) throw document.error(`${title} uses "${used}", which is not supported`);
}

function impersonationOf({ document, title, fields }: KubeconfigSection): Impersonation | undefined {
  const [user, uid] = [document.string(fields, 'as'), document.string(fields, 'as-uid')];
  const groups = document.field(fields, 'as-groups', listOf(v.string()));
  const extra = document.field(fields, 'as-user-extra', recordOf(listOf(v.string())));
  if (user) return { user, uid, groups, extra };
  if (uid || groups.length + Object.keys(extra).length > 0)
    throw document.error(`${title} has as-uid, as-groups or as-user-extra: name the user to impersonate in "as"`);
  return undefined;
}

export function clientConfigOf({ context, cluster, user }: SelectedContext): ClientConfig {
  const server = cluster.document.string(cluster.fields, 'server');
  if (!server) throw cluster.document.error(`${cluster.title} has no server`);
  const pems = followPemFiles(() => ({
    ca: cluster.document.pem(cluster.fields, 'certificate-authority') || undefined,
    cert: user.document.pem(user.fields, 'client-certificate') || undefined,
    key: user.document.pem(user.fields, 'client-key') || undefined,
  }));
  const token = user.document.tokenFile(user.fields) ?? user.document.string(user.fields, 'token');
  const serverName = cluster.document.string(cluster.fields, 'tls-server-name');
  const [username, password] = ['username', 'password'].map((name) => user.document.string(user.fields, name));
  const [proxyUrl, impersonate] = [cluster.document.proxyUrl(cluster.fields), impersonationOf(user)];
  return Object.assign(pems, {
    server: server.replace(/\/+$/, ''),
    namespace: context.document.string(context.fields, 'namespace') ?? 'default',
    ...(token && { token }),
    ...(username && { username, password }),
    ...(impersonate && { impersonate }),
    ...(proxyUrl && { proxyUrl }),
    ...(serverName && { serverName }),
    ...(cluster.fields['insecure-skip-tls-verify'] === true && { insecureSkipTlsVerify: true }),
  });
}
