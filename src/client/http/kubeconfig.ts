import { dirname, resolve } from 'node:path';
import { readBounded } from '../../utils/text-file.ts';
import type { ClientConfig } from './config.ts';
import { KubeconfigDocument } from './kubeconfig-document.ts';

/** A user's kubeconfig may embed the certificates of thousands of clusters. */
export const MAX_KUBECONFIG_BYTES = 64 * 1024 * 1024;

/**
 * Reads a kubeconfig file as kubectl does: cluster, user and namespace of a context (default: current-context).
 * Paths inside are relative to the file. Client certificates, tokens and token files are understood; exec plugins,
 * auth providers and passwords are an error that says so.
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
  /** What relative paths are relative to. */
  readonly directory: string;
  readonly context?: string;
  /** Named in error messages. */
  readonly source?: string;
}

export function parseKubeconfig(text: string, options: KubeconfigOptions): ClientConfig {
  const config = new KubeconfigDocument(text, options.source ?? 'kubeconfig', options.directory);
  const contextName = options.context ?? config.string(config.root, 'current-context');
  if (!contextName) throw config.error('current-context is not set');
  const context = config.entry('context', contextName);
  const cluster = config.entry('cluster', config.string(context, 'cluster') ?? '');
  const userName = config.string(context, 'user');
  const user = userName ? config.entry('user', userName) : {};
  for (const unsupported of ['exec', 'auth-provider', 'username']) {
    if (user[unsupported]) {
      throw config.error(`user "${userName}" signs in by "${unsupported}", which is not supported`);
    }
  }
  const server = config.string(cluster, 'server');
  if (!server) throw config.error(`cluster "${config.string(context, 'cluster')}" has no server`);
  const ca = config.pem(cluster, 'certificate-authority');
  const cert = config.pem(user, 'client-certificate');
  const key = config.pem(user, 'client-key');
  const token = config.tokenFile(user) ?? config.string(user, 'token');
  const serverName = config.string(cluster, 'tls-server-name');
  return {
    server: server.replace(/\/+$/, ''),
    namespace: config.string(context, 'namespace') ?? 'default',
    ...(ca && { ca }),
    ...(cert && { cert }),
    ...(key && { key }),
    ...(token && { token }),
    ...(serverName && { serverName }),
    ...(cluster['insecure-skip-tls-verify'] === true && { insecureSkipTlsVerify: true }),
  };
}
