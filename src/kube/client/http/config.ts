/** Address and credentials of an API server; see `loadKubeconfig`. Certificates and keys are PEM. */
export interface ClientConfig {
  /** Such as "https://127.0.0.1:6443". It may have a path, or start with "http://". */
  readonly server: string;
  readonly ca?: string;
  /** Client certificate and its key. */
  readonly cert?: string;
  readonly key?: string;
  /** Bearer token. A function is called for each request, so that tokens can rotate. */
  readonly token?: string | (() => string | Promise<string>);
  /** For basic authentication, which a gateway in front of the server may ask for. @public */
  readonly username?: string;
  /** Of `username`. @public */
  readonly password?: string;
  /** Whom to act as. The credentials need the `impersonate` verb for it. @public */
  readonly impersonate?: Impersonation;
  /** An http, https or socks5 proxy. `loadConfig` takes it from the kubeconfig or the environment. @public */
  readonly proxyUrl?: string;
  /** Name to verify in the server's certificate. Default: the host of `server`. */
  readonly serverName?: string;
  readonly insecureSkipTlsVerify?: boolean;
  /** The context's namespace, or "default". */
  readonly namespace?: string;
}

export interface Impersonation {
  /** A kubeconfig's `as`. @public */
  readonly user: string;
  /** `as-uid`. @public */
  readonly uid?: string;
  /** `as-groups`. @public */
  readonly groups?: readonly string[];
  /** `as-user-extra`. @public */
  readonly extra?: Readonly<Record<string, readonly string[]>>;
}

/** A `serverName` that only API servers have. A kubelet's certificate, from the same CA, may match a server's address. */
export const API_SERVER_NAME = 'kubernetes';
