import type { Hostname, HttpRule, Listener, VirtualHost } from '../model/model.ts';
import type { Settings } from '../model/settings.ts';

/** What a Gateway's routes have for one host on the Ingresses' ports. */
export interface RouteHost extends NonNullable<VirtualHost['oldest']> {
  readonly gatewayNamespace: string;
  /** Those of the HTTP port, if it has any. */
  readonly rules: readonly HttpRule[];
  readonly hasTls: boolean;
}

export function routeHosts(listeners: readonly Listener[], settings: Settings): Map<Hostname | undefined, RouteHost> {
  const hosts = new Map<Hostname | undefined, RouteHost>();
  for (const port of [settings.httpPort, settings.httpsPort]) {
    for (const listener of listeners) {
      if (listener.protocol !== 'HTTP' || listener.port !== port || listener.address !== settings.address) continue;
      for (const { hostname, oldest, rules } of listener.virtualHosts) {
        if (!oldest) continue;
        const known = hosts.get(hostname) ?? { ...oldest, gatewayNamespace: listener.owner.namespace, rules };
        hosts.set(hostname, { ...known, hasTls: listener.tls !== undefined });
      }
    }
  }
  return hosts;
}
