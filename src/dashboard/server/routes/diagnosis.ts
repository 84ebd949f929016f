import { diagnoseCluster } from '../../../diagnosis/collect/collect.ts';
import { findObject } from '../../../diagnosis/collect/find-object.ts';
import type { Diagnosis } from '../../../diagnosis/model/problem.ts';
import { LruMap } from '../../../utils/collections/lru-map.ts';
import { mergeDiagnoses } from '../../model/merge-diagnoses.ts';
import { describeFailures, loadNamespaces, MAX_NAMESPACES, parseNamespaces } from '../../model/namespaces.ts';
import { failureOf, HttpError, stringField } from '../http/messages.ts';
import type { RouteCall } from './route.ts';

/** Pages ask every few seconds, and a pod should not get a request each time. The keys have the pods' UIDs. */
const openPorts = new LruMap<string, true>(10_000);

/** The problems of `namespace` ("" for all, or "a,b"), or with `name` and the fields of a resource, those of one object. */
export async function diagnosis({ cluster, body, signal }: RouteCall): Promise<Diagnosis> {
  const field = (key: string) => stringField(body, key, '');
  const [namespace, name] = [field('namespace'), field('name')];
  const type = {
    group: field('group'),
    version: field('version'),
    resource: field('resource'),
    kind: field('kind'),
    namespaced: namespace !== '',
  };
  const { names, excess } = parseNamespaces(namespace);
  if (excess.length > 0) throw new HttpError(400, `Select at most ${MAX_NAMESPACES} namespaces, or all.`);
  return cluster.withClient(signal, async (client) => {
    const object = name ? await findObject(client, type, namespace, name) : undefined;
    const diagnose = (scope: string) =>
      diagnoseCluster(
        client,
        { namespace: scope, object, kubectlFlags: cluster.kubectlFlags },
        { logs: object ? 'all' : 'failing', ports: true, openPorts },
        cluster.clock.now(),
      );
    if (object) return diagnose(namespace || 'default');
    if (names.length <= 1) return diagnose(names[0] ?? '');
    const { values, failed } = await loadNamespaces(names, diagnose, failureOf);
    return mergeDiagnoses(values, describeFailures('Pods', failed));
  });
}
