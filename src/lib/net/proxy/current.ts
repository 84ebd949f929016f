// The proxy and the CAs with which this process, and the programs that it starts, reach the outside.
import { hash } from 'node:crypto';
import { inBothCases, isExempt, joinExceptions, proxyVariablesIn, type Variables } from './variables.ts';

export interface StoredProxy {
  readonly variables: Variables;
  /** The further CAs, and a directory that has them in a file. */
  readonly cas?: { readonly pem: string; readonly dir: string } | undefined;
  /** The proxy variables of the environment do not override these. */
  readonly isFinal?: boolean;
}

/** Where Go programs look unless SSL_CERT_DIR is set. */
const SYSTEM_CA_DIRS = '/etc/ssl/certs:/etc/pki/tls/certs';
/** Tells whether a running program has read the current CAs. */
const CA_DIGEST_VARIABLE = 'SKIFF_CA_DIGEST';

let stored: StoredProxy | undefined;
let exceptions = 'localhost,.localhost,127.0.0.1,::1';
let nodeExceptions = '';

export function useProxy(settings: StoredProxy | undefined): void {
  stored = settings;
}

export const storedProxy = (): StoredProxy | undefined => stored;

/** For the cluster's own names and addresses. */
export function exemptFromProxy(...entries: readonly (string | undefined)[]): void {
  exceptions = joinExceptions(exceptions, ...entries);
}

/** Replaces those of the last call. One that is exempt anyway is not listed, because a change restarts containerd. */
export function exemptNodes(addresses: readonly string[]): void {
  nodeExceptions = '';
  const { NO_PROXY = '' } = proxyVariables();
  nodeExceptions = addresses.filter((address) => !isExempt(NO_PROXY, address)).join();
}

export const ownExceptions = (): string => joinExceptions(exceptions, nodeExceptions);

/** In both spellings. Those that do not apply are undefined, which keeps a child process from inheriting them. */
export function proxyVariables(env: Variables = process.env): Variables {
  const { HTTP_PROXY, HTTPS_PROXY, NO_PROXY }: Variables = {
    ...stored?.variables,
    ...(!stored?.isFinal && proxyVariablesIn(env)),
  };
  const all = joinExceptions(NO_PROXY, exceptions, nodeExceptions);
  return inBothCases({
    HTTP_PROXY: HTTP_PROXY || undefined,
    HTTPS_PROXY: HTTPS_PROXY || undefined,
    NO_PROXY: HTTP_PROXY || HTTPS_PROXY ? all : undefined,
  });
}

/** To add to the environment of a program that connects to the outside. It goes on trusting the system's CAs. */
export function proxyEnv(env: Variables = process.env): Variables {
  const cas = stored?.cas;
  return {
    ...proxyVariables(env),
    SSL_CERT_FILE: env.SSL_CERT_FILE || undefined,
    SSL_CERT_DIR: cas ? `${cas.dir}:${env.SSL_CERT_DIR || SYSTEM_CA_DIRS}` : env.SSL_CERT_DIR,
    [CA_DIGEST_VARIABLE]: cas && hash('sha256', cas.pem),
  };
}

/** Whether a program that was started with `theirs` has the current settings. */
export function hasCurrentProxy(theirs: Variables): boolean {
  const summary = (env: Variables) => JSON.stringify([proxyVariablesIn(env), env[CA_DIGEST_VARIABLE]]);
  return summary(theirs) === summary(proxyEnv());
}
