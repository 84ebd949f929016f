import { ApiError } from '../../../kube/api/machinery/errors.ts';
import { clientRequests } from '../../../kube/component-base/client-metrics.ts';
import { labelText, type Registry } from '../../../lib/metrics.ts';
import type { ClientCore } from '../interfaces/core.ts';

/** Counts the requests of in-process clients with the method and status code that they would have over HTTP. */
export function meterInProcessRequests(core: ClientCore, registry: Registry): ClientCore {
  const requests = clientRequests(registry);
  function meter(method: string, successCode: number): <T>(request: Promise<T>) => Promise<T> {
    const series = (code: number) => requests.of(labelText({ code, host: 'in-process', method }));
    const successes = series(successCode);
    // rate() misses the errors that create a series.
    series(500);
    const succeeded = () => void successes.value++;
    const failed = (error: unknown) => void series(error instanceof ApiError ? error.code : 500).value++;
    return (request) => {
      request.then(succeeded, failed);
      return request;
    };
  }
  const get = meter('GET', 200);
  const post = meter('POST', 201);
  const put = meter('PUT', 200);
  const patch = meter('PATCH', 200);
  const remove = meter('DELETE', 200);
  return {
    resources: core.resources,
    get: (...args) => get(core.get(...args)),
    list: (...args) => get(core.list(...args)),
    watch: (...args) => get(core.watch(...args)),
    create: (...args) => post(core.create(...args)),
    update: (...args) => put(core.update(...args)),
    patch: (...args) => patch(core.patch(...args)),
    delete: (...args) => remove(core.delete(...args)),
    deleteCollection: (...args) => remove(core.deleteCollection(...args)),
  };
}
