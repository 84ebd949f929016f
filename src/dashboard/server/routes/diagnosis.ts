import { diagnoseCluster } from '../../../diagnosis/collect/collect.ts';
import { findObject } from '../../../diagnosis/collect/find-object.ts';
import type { Diagnosis } from '../../../diagnosis/model/problem.ts';
import { LruMap } from '../../../utils/collections/lru-map.ts';
import { stringField } from '../http/messages.ts';
import type { RouteCall } from './route.ts';

/** Pages ask every few seconds, and a pod should not get a request each time. The keys have the pods' UIDs. */
const openPorts = new LruMap<string, true>(10_000);

/** The problems of `namespace` ("" for all), or with `name` and the fields of a resource, those of one object. */
export function diagnosis({ cluster, body, signal }: RouteCall): Promise<Diagnosis> {
  const field = (key: string) => stringField(body, key, '');
  const [namespace, name] = [field('namespace'), field('name')];
  const type = {
    group: field('group'),
    version: field('version'),
    resource: field('resource'),
    kind: field('kind'),
    namespaced: namespace !== '',
  };
  return cluster.withClient(signal, async (client) => {
    const object = name ? await findObject(client, type, namespace, name) : undefined;
    const question = { namespace: namespace || (object ? 'default' : ''), object, kubectlFlags: cluster.kubectlFlags };
    return diagnoseCluster(
      client,
      question,
      { logs: object ? 'all' : 'failing', ports: true, openPorts },
      cluster.clock.now(),
    );
  });
}
