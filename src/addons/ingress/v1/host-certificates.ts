// Keeps other namespaces and Gateways from replacing the certificate of a host's owner.
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import { namesFor, wildcardOf } from '../model/hostnames.ts';
import type { Certificate, Hostname, HttpListener, KeyPair, TlsListener } from '../model/model.ts';
import type { Report } from './hidden-paths.ts';
import type { Ownership } from './host-claims.ts';
import { GATEWAY } from './host-owners.ts';
import { type HostUse, sharesWith } from './host-rules.ts';
import type { RouteHost } from './route-hosts.ts';
import type { TranslatedIngress } from './translate-ingress.ts';

interface Input {
  readonly ingresses: readonly TranslatedIngress[];
  readonly uses: ReadonlyMap<Hostname | undefined, HostUse>;
  readonly routes: ReadonlyMap<Hostname | undefined, RouteHost>;
  readonly gateways: readonly (HttpListener | TlsListener)[];
  readonly ownership: Ownership;
  /** From the default-certificate setting. */
  readonly defaultPair: KeyPair | undefined;
}

interface Offer extends Certificate {
  /** A namespace, or `GATEWAY`. */
  readonly party: string;
}

/** The Ingresses' certificates, in order of precedence. */
export function ownersCertificates(input: Input, report: Report): Certificate[] {
  const { ingresses, uses, routes, gateways, defaultPair } = input;
  const { owners, reserved } = input.ownership;
  const ofGateways = gateways.flatMap(({ hostname, tls }) =>
    (tls?.certificates ?? []).map(
      ({ keyPair }): Offer => ({ party: GATEWAY, keyPair, hostnames: keyPair.dnsNames.concat(hostname ?? []) }),
    ),
  );
  const ofIngresses = ingresses.flatMap(({ source, certificates }) =>
    certificates.map((certificate) => ({ source, certificate, party: source.namespace, ...certificate })),
  );
  if (ofIngresses.length + ofGateways.length === 0) return [];
  const byParty = firstOffers([...ofIngresses, ...ofGateways], (name, { party }) => `${party} ${name}`);
  const defaultNames = new Set(defaultPair?.dnsNames);
  const sharing = new Map<Hostname, (namespace: string) => boolean>();

  /** The owner of `host`, and the certificate that `party` must not replace. */
  function rightful(host: string, party: string): { owner: string; keyPair?: KeyPair } {
    const hostname = host[0] !== '*' && owners.has(host) ? host : wildcardOf(host);
    const owner = owners.get(hostname) ?? party;
    if (owner === party) return { owner };
    const own = namesFor(host).flatMap((name) => byParty.get(`${owner} ${name}`) ?? []);
    if (own[0]) return { owner, keyPair: own[0].keyPair };
    const use = owner === GATEWAY ? undefined : uses.get(hostname);
    const usesDefault =
      use &&
      namesFor(host).some((name) => defaultNames.has(name)) &&
      !getOrCreate(sharing, hostname, () => sharesWith(use, owner))(party);
    return { owner, keyPair: usesDefault ? defaultPair : undefined };
  }

  const permitted = ofIngresses.map(({ source, certificate, party }) => {
    const hostnames = certificate.hostnames?.filter((host) => {
      const { owner, keyPair } = rightful(host, party);
      const isTaken = keyPair || reserved.has(host) || (owner === GATEWAY && routes.get(host)?.hasTls);
      if (owner === party || !isTaken) return true;
      report(source, {
        reason: 'CertificateConflict',
        message: `${host} has the certificate of ${owner === GATEWAY ? 'a Gateway' : `namespace ${owner}`}.`,
      });
      return false;
    });
    const kept = hostnames?.length === certificate.hostnames?.length ? certificate : { ...certificate, hostnames };
    return { certificate: kept, party, ...kept };
  });

  // A wildcard name or a Gateway's certificate serves other hosts too, so an exact name overrides it instead.
  const served = firstOffers([...permitted, ...ofGateways], (name) => name);
  const hosts = new Set([...owners.keys(), ...reserved.keys(), ...served.keys()]);
  const overrides = [...hosts].flatMap((host): Certificate[] => {
    const [offer] = /^[^?]/.test(host) ? namesFor(host).flatMap((name) => served.get(name) ?? []) : [];
    const keyPair = offer && rightful(host, offer.party).keyPair;
    return keyPair && keyPair.pem !== offer.keyPair.pem ? [{ keyPair, hostnames: [host] }] : [];
  });
  return [...overrides, ...permitted.map(({ certificate }) => certificate)];
}

function firstOffers(offers: readonly Offer[], keyOf: (name: string, offer: Offer) => string): Map<string, Offer> {
  const first = new Map<string, Offer>();
  for (const offer of offers)
    for (const name of offer.hostnames ?? []) getOrCreate(first, keyOf(name, offer), () => offer);
  return first;
}
