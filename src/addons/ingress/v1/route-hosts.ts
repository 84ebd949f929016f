import type {
  Hostname,
  HttpListener,
  HttpRule,
  Listener,
  ObjectRef,
  TlsListener,
  VirtualHost,
} from '../model/model.ts';
import type { Settings } from '../model/settings.ts';
import { isNamed } from '../model/sockets.ts';

/** A Gateway's routes for one host on the Ingresses' ports. */
export interface RouteHost extends NonNullable<VirtualHost['oldest']> {
  readonly gatewayNamespace: string;
  /** Those of the HTTP port, if it has any. */
  readonly rules: readonly HttpRule[];
  readonly hasTls: boolean;
  /** A TLSRoute that wants the host's connections to the HTTPS port. */
  readonly stream?: ObjectRef;
}

/** The Gateways' listeners that share a socket with the Ingresses, those of the HTTP port first. */
export const sharedListeners = (listeners: readonly Listener[], settings: Settings): (HttpListener | TlsListener)[] =>
  [settings.httpPort, settings.httpsPort].flatMap((port) =>
    listeners
      .filter(isNamed)
      .filter((one) => one.port === port && one.address === settings.address)
      .filter(({ protocol }) => protocol === 'HTTP' || port === settings.httpsPort),
  );

export function routeHosts(listeners: readonly (HttpListener | TlsListener)[]): Map<Hostname | undefined, RouteHost> {
  const hosts = new Map<Hostname | undefined, RouteHost>();
  const add = (hostname: Hostname | undefined, host: RouteHost) => {
    const known = hosts.get(hostname) ?? host;
    hosts.set(hostname, {
      ...(host.created < known.created ? host : known),
      rules: known.rules.length > 0 ? known.rules : host.rules,
      hasTls: known.hasTls || host.hasTls,
      stream: known.stream ?? host.stream,
    });
  };
  for (const listener of listeners) {
    const common = { gatewayNamespace: listener.owner.namespace, hasTls: listener.tls !== undefined };
    if (listener.protocol === 'HTTP') {
      for (const { hostname, oldest, rules } of listener.virtualHosts)
        if (oldest) add(hostname, { ...common, ...oldest, rules });
    } else {
      for (const { hostname, source, created } of listener.routes)
        if (hostname && created) add(hostname, { ...common, source, created, rules: [], stream: source });
    }
  }
  return hosts;
}
