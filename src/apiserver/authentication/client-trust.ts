import { CaBundle } from '../../component-base/authentication/ca-bundle.ts';
import {
  FrontProxies,
  type RequestHeaders,
  standardRequestHeaders,
} from '../../component-base/authentication/front-proxy.ts';
import { type WatchedFile, watchFile } from '../../component-base/config-file/watch.ts';
import type { Clock } from '../../utils/clock.ts';
import { ConfigurationError } from '../../utils/configuration-error.ts';
import type { Logger } from '../../utils/log.ts';
import { readTextFile } from '../../utils/text-file.ts';

/** kube-apiserver's flags about client certificates, by their names. */
export interface ClientTrustFlags {
  readonly clientCaFile?: string;
  readonly requestheaderAllowedNames?: readonly string[];
  readonly requestheaderClientCaFile?: string;
  readonly requestheaderExtraHeadersPrefix?: readonly string[];
  readonly requestheaderGroupHeaders?: readonly string[];
  readonly requestheaderUidHeaders?: readonly string[];
  readonly requestheaderUsernameHeaders?: readonly string[];
}

/** PEM: authorities of the cluster's own, which are trusted whatever the flags say. */
export interface ClusterCas {
  readonly clients: string;
  /** Signs nothing but the certificate by which extension API servers know this server. */
  readonly frontProxies: string;
}

export interface ClientTrustOptions {
  /** Absent: only what the flags name is trusted. */
  readonly own?: ClusterCas;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Common names of the front proxies of `ClusterCas`. */
const ownNames = ['front-proxy-client'];

/**
 * Whose certificates make users, and whose make front proxies. The files of the flags are read again when they change;
 * connections that stand are judged by what is in force.
 */
export class ClientTrust {
  readonly clients: CaBundle | undefined;
  readonly frontProxies: FrontProxies | undefined;
  readonly #proxyCas: CaBundle | undefined;
  readonly #allowedNames: readonly string[];
  readonly #headers: RequestHeaders;
  readonly #files: Readonly<Record<keyof ClusterCas, CaFile | undefined>>;
  readonly #listeners: (() => void)[] = [];
  #own: ClusterCas | undefined;

  /** Throws a ConfigurationError for what kube-apiserver refuses, and for files without certificates. */
  constructor(flags: ClientTrustFlags, { own, clock, log }: ClientTrustOptions) {
    this.#own = own;
    this.#headers = readHeaders(flags, own !== undefined, log);
    const file = (path: string | undefined, flag: string) =>
      path === undefined ? undefined : new CaFile(path, flag, { clock, log, onChange: () => this.#refresh() });
    this.#files = {
      clients: file(flags.clientCaFile, '--client-ca-file'),
      frontProxies: file(flags.requestheaderClientCaFile, '--requestheader-client-ca-file'),
    };
    const hasOthers = this.#files.frontProxies !== undefined;
    const given = flags.requestheaderAllowedNames ?? [];
    this.#allowedNames = hasOthers && given.length === 0 ? [] : [...new Set([...(own ? ownNames : []), ...given])];
    const [clients, proxies] = [this.#pem('clients'), this.#pem('frontProxies')];
    this.clients = clients === '' ? undefined : new CaBundle(clients);
    if (proxies === '') return;
    this.#proxyCas = new CaBundle(proxies);
    this.frontProxies = new FrontProxies({
      authorities: this.#proxyCas,
      hasOthers,
      allowedNames: this.#allowedNames,
      headers: this.#headers,
    });
  }

  /** PEM: all of them, for TLS to ask clients for; undefined where no certificate would make anybody anything. */
  get pem(): string | undefined {
    return `${this.clients?.pem ?? ''}${this.#proxyCas?.pem ?? ''}` || undefined;
  }

  /**
   * What extension API servers are told, as data of the config map kube-system/extension-apiserver-authentication.
   * https://kubernetes.io/docs/tasks/extend-kubernetes/configure-aggregation-layer/
   */
  get published(): Readonly<Record<string, string>> {
    const { username, uid, group, extraPrefix } = this.#headers;
    return {
      ...(this.clients && { 'client-ca-file': this.clients.pem }),
      ...(this.#proxyCas && {
        'requestheader-allowed-names': JSON.stringify(this.#allowedNames),
        'requestheader-client-ca-file': this.#proxyCas.pem,
        'requestheader-extra-headers-prefix': JSON.stringify(extraPrefix),
        'requestheader-group-headers': JSON.stringify(group),
        ...(uid.length > 0 && { 'requestheader-uid-headers': JSON.stringify(uid) }),
        'requestheader-username-headers': JSON.stringify(username),
      }),
    };
  }

  /** The cluster's own authorities are others now. */
  setOwn(own: ClusterCas): void {
    this.#own = own;
    this.#refresh();
  }

  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  stop(): void {
    for (const file of Object.values(this.#files)) file?.stop();
  }

  #pem(whose: keyof ClusterCas): string {
    return `${this.#own?.[whose] ?? ''}\n${this.#files[whose]?.pem ?? ''}`.trim();
  }

  #refresh(): void {
    const before = this.pem;
    this.clients?.replace(this.#pem('clients'));
    this.#proxyCas?.replace(this.#pem('frontProxies'));
    if (this.pem !== before) for (const listener of this.#listeners) listener();
  }
}

/** A file of certificates. What replaces it and holds none changes nothing. */
class CaFile {
  readonly #watched: WatchedFile;
  #pem: string;

  constructor(path: string, flag: string, options: { clock: Clock; log: Logger; onChange: () => void }) {
    const text = readTextFile(path, flag);
    try {
      this.#pem = certificatesIn(text);
    } catch (error) {
      throw new ConfigurationError(`${flag}: ${path}: ${(error as Error).message}`);
    }
    this.#watched = watchFile(path, {
      clock: options.clock,
      text,
      onChange: (next) => {
        this.#pem = certificatesIn(next);
        options.log.info({ file: path }, 'Reloaded the client CA bundle');
        options.onChange();
      },
      onError: (error) =>
        options.log.error({ err: error, file: path }, `Failed to read ${flag}; keeping the previous CA bundle`),
    });
  }

  get pem(): string {
    return this.#pem;
  }

  stop(): void {
    this.#watched.stop();
  }
}

function certificatesIn(text: string): string {
  if (text === '') throw new Error('missing content for CA bundle');
  return new CaBundle(text).pem;
}

const flagOf = {
  username: 'requestheader-username-headers',
  uid: 'requestheader-uid-headers',
  group: 'requestheader-group-headers',
  extraPrefix: 'requestheader-extra-headers-prefix',
} as const;

/** `standard`: what is not given is what Kubernetes' own servers send; else it is nothing, as kube-apiserver has it. */
function readHeaders(flags: ClientTrustFlags, standard: boolean, log: Logger): RequestHeaders {
  const given: Record<keyof RequestHeaders, readonly string[] | undefined> = {
    username: flags.requestheaderUsernameHeaders,
    uid: flags.requestheaderUidHeaders,
    group: flags.requestheaderGroupHeaders,
    extraPrefix: flags.requestheaderExtraHeadersPrefix,
  };
  const empty = (list: readonly string[] | undefined) => list?.some((one) => one.trim() === '');
  if (empty(flags.requestheaderAllowedNames))
    throw new ConfigurationError('empty value in "requestheader-allowed-names"');
  const read = (what: keyof RequestHeaders): readonly string[] => {
    const list = given[what];
    const [usual = ''] = standardRequestHeaders[what];
    if (!list?.length) return standard ? [usual] : [];
    if (empty(list)) throw new ConfigurationError(`empty value in "${flagOf[what]}"`);
    if (!list.some((one) => one.toLowerCase() === usual.toLowerCase())) {
      const why = `--${flagOf[what]} is set without specifying the standard ${usual} header${what === 'extraPrefix' ? ' prefix' : ''} - API aggregation will not work`;
      if (what === 'uid') throw new ConfigurationError(why);
      log.warn(why);
    }
    return list;
  };
  return { username: read('username'), uid: read('uid'), group: read('group'), extraPrefix: read('extraPrefix') };
}
