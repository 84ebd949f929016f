import { type ObjectRef, refKey } from '../../api/machinery/object-ref.ts';
import type { Digest } from './digest.ts';
import { count } from './format.ts';
import { isCurrent, LAYERS, type Problem } from './problem.ts';
import type { Topology } from './topology.ts';

/** A problem of an object, or the same problem of several pods of one workload. */
export interface Finding extends Problem {
  /** Absent for the control plane. */
  readonly subject?: ObjectRef;
  readonly workload?: ObjectRef;
  readonly count: number;
}

export interface HealthCheck {
  readonly name: string;
  readonly ok: boolean;
}

/** The checks in the output of /readyz?verbose. */
export const parseHealthChecks = (text: string): HealthCheck[] =>
  [...text.matchAll(/\[([+-])\](\S+)/g)].map(([, sign, name = '']) => ({ name, ok: sign === '+' }));

/** The problem of an object, including those that show only in its relations. `loaded` says which kinds are complete. */
export function problemOf(
  one: Digest,
  topology: Topology,
  loaded: ReadonlySet<string>,
  now: number,
): Problem | undefined {
  if (one.problem && isCurrent(one.problem, now)) return one.problem;
  const layer = 'applications';
  const missing = one.route?.backends.find(
    (ref) => ref.kind === 'Service' && ref.namespace === one.namespace && !topology.find(ref),
  );
  if (missing && loaded.has('Service')) {
    const cause = `Its backend Service ${missing.name} does not exist.`;
    return {
      layer,
      severity: 'error',
      reason: 'BackendNotFound',
      cause,
      remedy: 'Create the Service, or correct the name.',
    };
  }
  if (!one.service?.selector || !loaded.has('Pod')) return undefined;
  const pods = topology.podsOfService(one);
  if (pods.some(({ pod }) => pod?.ready)) return undefined;
  const selector = Object.entries(one.service.selector).map(([key, value]) => `${key}=${value}`);
  const cause =
    pods.length > 0
      ? `It selects ${count(pods.length, 'pod')}, and none is ready.`
      : `No pod has the labels ${selector.join(', ')}.`;
  return { layer, severity: 'warning', reason: 'NoEndpoints', cause };
}

/** Errors first, and lower layers first, because they cause the problems above them. */
export function findProblems(
  topology: Topology,
  loaded: ReadonlySet<string>,
  checks: readonly HealthCheck[],
  now: number,
): Finding[] {
  const findings = new Map<string, Finding>();
  for (const { name } of checks.filter(({ ok }) => !ok)) {
    const layer = /etcd|store/.test(name) ? 'consensus' : 'orchestration';
    const cause = `The API server's readiness check "${name}" fails.`;
    findings.set(name, {
      layer,
      severity: 'error',
      reason: 'NotReady',
      cause,
      remedy: "Read the API server's log.",
      count: 1,
    });
  }
  for (const one of topology.all) {
    // A Deployment repeats the conditions of its ReplicaSet.
    if (one.kind === 'ReplicaSet' && one.owner) continue;
    const problem = problemOf(one, topology, loaded, now);
    if (!problem) continue;
    const workload = topology.workloadOf(one);
    const key = `${one.kind} ${refKey(workload ?? one)} ${problem.reason}`;
    const first = findings.get(key) ?? { ...problem, subject: one, workload, count: 0 };
    findings.set(key, { ...first, count: first.count + 1 });
  }
  for (const finding of missingPods(topology, loaded)) findings.set(`missing ${findings.size}`, finding);
  const rank = ({ severity, layer }: Finding) => (severity === 'error' ? 0 : LAYERS.length) + LAYERS.indexOf(layer);
  return [...findings.values()].sort((a, b) => rank(a) - rank(b));
}

/** Workloads that lack pods although nothing holds them up. Only Deployments report a failure to create pods in their status. */
function missingPods(topology: Topology, loaded: ReadonlySet<string>): Finding[] {
  const short = topology.all.filter(
    ({ replicas, kind, problem }) =>
      /^(Stateful|Daemon)Set$/.test(kind) && !problem && replicas && replicas.ready < replicas.desired,
  );
  if (short.length === 0 || !loaded.has('Pod')) return [];
  const byOwner = Map.groupBy(topology.pods, ({ owner }) => owner && refKey(owner));
  return short.flatMap((subject): Finding[] => {
    const [pods, desired] = [byOwner.get(refKey(subject)) ?? [], subject.replicas?.desired ?? 0];
    if (pods.length >= desired || pods.some(({ pod }) => !pod?.ready)) return [];
    const [cause, remedy] = [
      `It has ${pods.length} of ${count(desired, 'pod')}.`,
      'Its events say why no more are created.',
    ];
    return [{ layer: 'orchestration', severity: 'warning', reason: 'PodsMissing', cause, remedy, subject, count: 1 }];
  });
}
