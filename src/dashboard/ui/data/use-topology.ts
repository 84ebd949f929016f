import { useMemo } from 'preact/hooks';
import { controlPlaneFindings, type Finding, type HealthCheck, parseHealthChecks } from '../../model/findings.ts';
import type { Failure } from '../../model/protocol.ts';
import { Topology } from '../../model/topology.ts';
import { api, findResource } from './cluster.ts';
import { failureOf } from './session.ts';
import { useAsync } from './use-async.ts';
import { useDiagnosis } from './use-diagnosis.ts';
import { useWatches } from './use-watch.ts';

const RESOURCES = [
  'nodes',
  'pods',
  'services',
  'persistentvolumeclaims',
  'deployments.apps',
  'replicasets.apps',
  'statefulsets.apps',
  'daemonsets.apps',
  'jobs.batch',
  'ingresses.networking.k8s.io',
  'httproutes.gateway.networking.k8s.io',
  'grpcroutes.gateway.networking.k8s.io',
  'tlsroutes.gateway.networking.k8s.io',
  'tcproutes.gateway.networking.k8s.io',
];

export interface LiveTopology {
  readonly topology: Topology;
  /** Whether every list has completed or failed. */
  readonly settled: boolean;
  /** The kinds that are complete. */
  readonly loaded: ReadonlySet<string>;
  /** By kind. */
  readonly failures: ReadonlyMap<string, Failure>;
}

/** The nodes, and the workloads and routes of a namespace. */
export function useTopology(namespace: string): LiveTopology {
  const types = RESOURCES.map(findResource);
  const collections = useWatches('digest', types, { namespace }, 600);
  return useMemo(() => {
    const kinds = collections.flatMap((collection, i) => (types[i] ? [{ kind: types[i].kind, collection }] : []));
    return {
      topology: new Topology(collections.flatMap(({ items }) => [...items.values()])),
      settled: kinds.every(({ collection }) => collection.loaded || collection.failure),
      loaded: new Set(
        kinds.flatMap(({ kind, collection }) => (collection.loaded && collection.failure?.code !== 403 ? kind : [])),
      ),
      failures: new Map(kinds.flatMap(({ kind, collection: { failure } }) => (failure?.code ? [[kind, failure]] : []))),
    };
  }, [collections, collections.map(({ version }) => version).join()]);
}

export interface Health extends LiveTopology {
  /** Empty if the user may not read /readyz. */
  readonly checks: readonly HealthCheck[];
  readonly findings: readonly Finding[];
  /** Whether `findings` has the diagnosis, which comes after the lists. */
  readonly diagnosed: boolean;
  /** What the diagnosis could not check. */
  readonly gaps: readonly string[];
}

export function useHealth(namespace: string): Health {
  const live = useTopology(namespace);
  // A server that is not ready lists its checks with status 500.
  const read = () => api<string>('/readyz?verbose').catch((error: unknown) => failureOf(error).message);
  const { value: checks } = useAsync(async () => parseHealthChecks(await read()), [], 10_000);
  // It waits for the lists, so that it does not delay the first paint.
  const { value, failure } = useDiagnosis(live.settled ? { namespace } : undefined);
  const findings = [...controlPlaneFindings(checks ?? []), ...(value?.problems ?? [])];
  const gaps = value?.gaps ?? (failure ? [failure.message] : []);
  return { ...live, checks: checks ?? [], findings, diagnosed: !!value, gaps };
}
