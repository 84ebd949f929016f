import { bestMatch, hostnameCovers, isHostname } from '../model/hostnames.ts';
import { type Certificate, type KeyPair, refKey } from '../model/model.ts';
import { isNamed, type Socket } from '../model/sockets.ts';
import { digest } from './escape.ts';

/** A line of a crt-list. */
export interface CertificatePlan {
  readonly list: string;
  /** Changes with the names but not with the contents, so that a renewal replaces the file in place. */
  readonly file: string;
  readonly names: string;
  readonly pem: string;
}

/** Gives each server name of a socket to one certificate. The first entry is the default, which is always present. */
export function planCertificates(
  socket: Socket,
  list: string,
  fallbackPem: string,
  isUsable: (keyPair: KeyPair) => boolean,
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
  for (const [keyPair, claims] of Map.groupBy(owners, ([, certificate]) => certificate.keyPair)) {
    const names = claims.map(([name]) => name);
    // A crt-list line has a limited length.
    for (let start = 0; start < names.length; start += 100) {
      const line = names.slice(start, start + 100).join(' ');
      const file = `${digest(`${list} ${refKey(keyPair.source)} ${line}`)}.pem`;
      plans.push({ list, file, names: line, pem: keyPair.pem });
    }
  }
  return plans;
}
