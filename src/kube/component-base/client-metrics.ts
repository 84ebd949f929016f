import { labelText, type Registry } from '../../lib/metrics.ts';
import type { RequestObserver } from '../client/http/transport.ts';

const BOUNDS = [0.005, 0.025, 0.1, 0.25, 0.5, 1, 2, 4, 8, 15, 30, 60];

/** client-go's counter, with the labels `code`, `host` and `method`. */
export const clientRequests = (registry: Registry) =>
  registry.counter('rest_client_requests_total', '[BETA] Requests to the API server, by status code.');

/** Records an HTTP client's requests as client-go does. `server` is a URL. */
export function meterHttpRequests(registry: Registry, server: string): RequestObserver {
  const { host } = new URL(server);
  const requests = clientRequests(registry);
  const help = '[BETA] Seconds until the API server answered.';
  const durations = registry.histogram('rest_client_request_duration_seconds', help, BOUNDS);
  return (method, code, ms) => {
    requests.add(labelText({ code: code ?? '<error>', host, method }));
    durations.observe(labelText({ host, verb: method }), Math.max(0, ms) / 1000);
  };
}
