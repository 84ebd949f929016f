import type { RequestListener } from 'node:http';
import type { Service } from '../../kube/api/core/v1.gen.ts';
import type { EndpointSlice } from '../../kube/api/discovery/v1.gen.ts';
import type { Clock } from '../../lib/async/clock.ts';
import { familyOf, type IPFamily } from '../../lib/net/ip.ts';
import { listenHttp } from './http-listener.ts';
import { servicePorts, sizeProblem } from './service-ports.ts';

/** The health check response for a Service with externalTrafficPolicy Local, for external load balancers. */
export interface HealthCheck {
  readonly port: number;
  /** The ready endpoints that this node's rules lead to. A family that the Service lacks has the count of its own. */
  readonly localEndpoints: Readonly<Record<IPFamily, number>>;
}

/** Undefined: the service has no health check. */
export function healthCheckOf(
  service: Service,
  slices: readonly EndpointSlice[],
  nodeName: string,
): HealthCheck | undefined {
  const { type, externalTrafficPolicy, healthCheckNodePort } = service.spec;
  if (type !== 'LoadBalancer' || externalTrafficPolicy !== 'Local' || !healthCheckNodePort) return undefined;
  const { ipFamilies = [] } = service.spec;
  const primary = ipFamilies[0] || 'IPv4';
  const count = (asked: IPFamily) => {
    const family = ipFamilies.includes(asked) ? asked : primary;
    const ports = sizeProblem(service, slices, family) ? [] : servicePorts(service, slices, family, nodeName);
    const local = ports.flatMap(({ endpoints }) => endpoints.filter(({ local, ready }) => local && ready));
    return new Set(local.map(({ ip }) => ip)).size;
  };
  return { port: healthCheckNodePort, localEndpoints: { IPv4: count('IPv4'), IPv6: count('IPv6') } };
}

export interface HealthCheckOptions {
  readonly clock: Clock;
  isProxyHealthy(): boolean;
  /** A port cannot be bound. It is retried. */
  onError(service: string, port: number, error: Error): void;
}

/**
 * Answers load balancers that ask whether this node has endpoints of a Service (spec.healthCheckNodePort): 200 when it
 * has, 503 when not, with the same body and headers as kube-proxy.
 */
export class HealthCheckServers {
  #addresses: readonly string[];
  readonly #options: HealthCheckOptions;
  readonly #servers = new Map<string, { check: HealthCheck; readonly listeners: readonly { stop(): void }[] }>();

  constructor(addresses: readonly string[], options: HealthCheckOptions) {
    this.#addresses = addresses;
    this.#options = options;
  }

  /** `service` is namespace/name. Without `check` its port is closed. */
  set(service: string, check: HealthCheck | undefined): void {
    const known = this.#servers.get(service);
    if (known && check?.port === known.check.port) {
      known.check = check;
      return;
    }
    this.#servers.delete(service);
    for (const listener of known?.listeners ?? []) listener.stop();
    if (!check) return;
    const { port } = check;
    const { clock } = this.#options;
    const onError = (error: Error) => this.#options.onError(service, port, error);
    const listeners = this.#addresses.map((host) =>
      listenHttp({ host, port }, this.#handler(service, familyOf(host) ?? 'IPv4'), { clock, onError }),
    );
    this.#servers.set(service, { check, listeners });
  }

  /** Moves every server to the node's new addresses. */
  setAddresses(addresses: readonly string[]): void {
    if (addresses.join() === this.#addresses.join()) return;
    const servers = [...this.#servers];
    this.close();
    this.#addresses = addresses;
    for (const [service, { check }] of servers) this.set(service, check);
  }

  close(): void {
    for (const service of [...this.#servers.keys()]) this.set(service, undefined);
  }

  #handler(key: string, family: IPFamily): RequestListener {
    const [namespace, name] = key.split('/');
    return (_request, response) => {
      const localEndpoints = this.#servers.get(key)?.check.localEndpoints[family] ?? 0;
      const serviceProxyHealthy = this.#options.isProxyHealthy();
      response.writeHead(localEndpoints > 0 && serviceProxyHealthy ? 200 : 503, {
        'Content-Type': 'application/json',
        'X-Content-Type-Options': 'nosniff',
        'X-Load-Balancing-Endpoint-Weight': `${localEndpoints}`,
      });
      response.end(JSON.stringify({ service: { namespace, name }, localEndpoints, serviceProxyHealthy }));
    };
  }
}
