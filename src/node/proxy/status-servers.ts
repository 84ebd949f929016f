import type { RequestListener, ServerResponse } from 'node:http';
import { type InspectedComponent, sendPage } from '../../kube/component-base/inspect/pages.ts';
import { zPage } from '../../kube/component-base/inspect/serve.ts';
import { processMetrics } from '../../kube/component-base/process-metrics.ts';
import type { Clock } from '../../lib/async/clock.ts';
import { messageOf } from '../../lib/errors/message-of.ts';
import type { Logger } from '../../lib/log.ts';
import { type Family, METRICS_TYPE, metricsText } from '../../lib/metrics.ts';
import { joinHostPort } from '../../lib/net/ip.ts';
import { type ListenAddress, listenHttp } from './http-listener.ts';
import type { ProxyMetrics } from './metrics.ts';

export interface StatusServerOptions {
  /** Serves /healthz and /livez. Absent: not served. */
  readonly healthz?: ListenAddress;
  /** Serves /metrics, /proxyMode, /healthz and the z-pages. Absent: not served. */
  readonly metrics?: ListenAddress;
  /** Of the proxy's requests to the API server. */
  readonly clientMetrics?: Family;
  /** For the z-pages. They need no authentication here, so the flags must be only the proxy's own. */
  readonly inspected?: () => Omit<InspectedComponent, 'name' | 'paths'>;
  /** False while the node is being deleted, so that load balancers drain it (KEP-3836). */
  isNodeEligible(): boolean;
  readonly clock: Clock;
  readonly log: Logger;
}

const TEXT = 'text/plain; charset=utf-8';

/** The health and metrics endpoints of kube-proxy. A port that is taken is logged, and bound once it is free. */
export function startStatusServers(proxy: ProxyMetrics, options: StatusServerOptions): { stop(): void } {
  const { clock, log } = options;
  const healthz: RequestListener = (request, response) => {
    const path = request.url?.split('?')[0]?.slice(1);
    if (path !== 'healthz' && path !== 'livez') return notFound(response);
    const nodeEligible = path === 'healthz' ? options.isNodeEligible() : undefined;
    const healthy = proxy.healthy && nodeEligible !== false;
    const currentTime = new Date(clock.now());
    const body = { lastUpdated: new Date(proxy.lastSync), currentTime, nodeEligible, healthy };
    proxy.answered(path, healthy ? 200 : 503);
    send(response, healthy ? 200 : 503, 'application/json', JSON.stringify(body));
  };
  const metrics: RequestListener = (request, response) => {
    const path = request.url?.split('?')[0];
    if (path === '/proxyMode') return send(response, 200, TEXT, 'nftables');
    if (path === '/healthz') return send(response, 200, TEXT, 'ok');
    if (path === '/metrics')
      return send(response, 200, METRICS_TYPE, metricsText(proxy.registry, options.clientMetrics, processMetrics));
    if (!path || !options.inspected) return notFound(response);
    const component = { ...options.inspected(), name: 'kube-proxy', paths: ['/healthz', '/metrics', '/proxyMode'] };
    zPage(path, request.headers.accept, component).then(
      (page) => (page ? sendPage(response, page) : notFound(response)),
      (error: unknown) => send(response, 500, TEXT, `${messageOf(error)}\n`),
    );
  };
  const listen = (name: 'healthz' | 'metrics', handler: RequestListener) => {
    const address = options[name];
    if (!address) return undefined;
    const onError = ({ message }: Error) =>
      log.warn(
        `cannot serve ${name} on ${joinHostPort(address.host, address.port)} (${message}), retrying; --proxy-${name}-bind-address sets another address`,
      );
    return listenHttp(address, handler, { clock, onError });
  };
  const listeners = [listen('healthz', healthz), listen('metrics', metrics)];
  return {
    stop() {
      for (const listener of listeners) listener?.stop();
    },
  };
}

function send(response: ServerResponse, status: number, type: string, body: string): void {
  response.writeHead(status, { 'Content-Type': type }).end(body);
}

const notFound = (response: ServerResponse): void => send(response, 404, TEXT, '404 page not found\n');
