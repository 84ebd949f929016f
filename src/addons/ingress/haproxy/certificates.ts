import { bestMatch, hostnameCovers, isHostname, wildcardOf } from '../model/hostnames.ts';
import { type Certificate, type KeyPair, refKey } from '../model/model.ts';
import { isNamed, type Socket } from '../model/sockets.ts';
import { digest } from './escape.ts';

/** A line of a crt-list. */
export interface CertificatePlan {
  readonly list: string;
  /** Changes with the names but not with the contents, so that a renewal replaces the file in place. */
  readonly file: string;
  /** The rest of the line: options, then server names. */
  readonly names: string;
  readonly pem: string;
}

/** Which hosts of a socket ask for client certificates. */
export interface ClientVerification {
  readonly hosts: readonly string[];
  /** The options of a crt-list line, by hostname. */
  readonly options: ReadonlyMap<string, string>;
}

/** A crt-list line has at most 64 KiB and 2,048 words. */
const NAMES_PER_LINE = 100;
const MAX_EXCLUSIONS = 200;

/** Gives each server name of a socket to one certificate. The first entry is the default, which is always present. */
export function planCertificates(
  socket: Socket,
  list: string,
  fallbackPem: string,
  isUsable: (keyPair: KeyPair) => boolean,
  verification?: ClientVerification,
): CertificatePlan[] {
  const listeners = socket.listeners.filter(isNamed);
  const offers = listeners.flatMap((listener) =>
    (listener.tls?.certificates ?? [])
      .filter(({ keyPair }) => isUsable(keyPair))
      .map((certificate) => ({ listener, certificate })),
  );
  const owners = new Map<string, Certificate>();
  const claim = (name: string | undefined, certificate: Certificate) => {
    if (name && isHostname(name) && !name.startsWith('?') && !owners.has(name)) owners.set(name, certificate);
  };
  for (const { listener, certificate } of offers) {
    const { hostname } = listener;
    for (const name of certificate.hostnames ?? []) claim(name, certificate);
    for (const name of certificate.hostnames ? [] : certificate.keyPair.dnsNames) {
      if (hostname && hostnameCovers(name, hostname)) claim(hostname, certificate);
      else if (hostnameCovers(hostname, name) && bestMatch(listeners, name)?.hostname === hostname)
        claim(name, certificate);
    }
  }
  const general = offers.filter(({ certificate }) => !certificate.hostnames);
  for (const { listener, certificate } of general) claim(listener.hostname, certificate);

  const preferred = general.find(({ listener }) => !listener.hostname) ?? general[0];
  const pem = preferred?.certificate.keyPair.pem ?? fallbackPem;
  const plans: CertificatePlan[] = [{ list, file: `${list}.default.pem`, names: '!*', pem }];
  const special = verification?.options.size
    ? verifyingLines([...owners.keys()], verification)
    : new Map<string, string>();
  for (const [name, names] of special) {
    const certificate = owners.get(name) ?? owners.get(name.replace(/^[^.]*/, '*'));
    plans.push({ list, file: `${digest(`${list} ${names}`)}.pem`, names, pem: certificate?.keyPair.pem ?? pem });
  }
  const plain = [...owners].filter(([name]) => !special.has(name));
  for (const [keyPair, claims] of Map.groupBy(plain, ([, certificate]) => certificate.keyPair)) {
    const names = claims.map(([name]) => name);
    for (let start = 0; start < names.length; start += NAMES_PER_LINE) {
      const line = names.slice(start, start + NAMES_PER_LINE).join(' ');
      const file = `${digest(`${list} ${refKey(keyPair.source)} ${line}`)}.pem`;
      plans.push({ list, file, names: line, pem: keyPair.pem });
    }
  }
  return plans;
}

/** The server names that need a line of their own because of client certificates, with the rest of that line. */
function verifyingLines(certified: readonly string[], { hosts, options }: ClientVerification): Map<string, string> {
  const known = new Set(hosts);
  const optionsOf = (name: string) => options.get(known.has(name) && name[0] !== '*' ? name : wildcardOf(name));
  const names = new Set([...certified, ...options.keys()].map((name) => name.replace('?', '*')));
  const exact = new Set([...names, ...hosts].filter((name) => /^[^*?]/.test(name)));
  const exceptions = Map.groupBy(
    [...exact].filter((name) => optionsOf(name) !== options.get(wildcardOf(name))),
    (name) => name.replace(/^[^.]*/, '*'),
  );
  const lines = new Map<string, string>();
  const add = (name: string, own: string | undefined, excluded: readonly string[] = []) =>
    lines.set(name, [...(own ? [`[${own}]`] : []), name, ...excluded.map((one) => `!${one}`)].join(' '));
  for (const name of [...exceptions.values()].flat()) add(name, optionsOf(name));
  for (const name of names) {
    // By the key types that it offers, a client could choose the wildcard's line, and so its CAs, over the exact one.
    const excluded = exceptions.get(name) ?? [];
    const own = excluded.length > MAX_EXCLUSIONS ? undefined : optionsOf(name);
    if (own || excluded.length > 0) add(name, own, excluded.slice(0, MAX_EXCLUSIONS));
  }
  return lines;
}
