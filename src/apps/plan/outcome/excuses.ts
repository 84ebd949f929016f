// A harm is not certain if a program that the copy does not run may supply what its pods wait for.
import { type ObjectRef, refOf } from '../../../kube/api/machinery/object-ref.ts';
import type { KubeObject } from '../../../kube/api/machinery/resource.ts';
import { listAt } from '../../../kube/schema/json/fields.ts';
import { kindKey } from '../copy/state.ts';
import type { Harm, Unknown } from '../model/plan.ts';
import type { Target } from '../model/request.ts';
import type { Outcome } from './outcome.ts';
import type { PodGroup } from './pod-groups.ts';

interface Maker {
  readonly ref: ObjectRef;
  readonly object: KubeObject;
  /** The object as JSON, in which each missing name is searched. */
  readonly text: string;
}

const isRole = ({ kind, group }: ObjectRef) => group === 'rbac.authorization.k8s.io' && kind.endsWith('Role');

const makerOf = (ref: ObjectRef, object: KubeObject): Maker => ({ ref, object, text: JSON.stringify(object) });

/** The objects of a change that may lead to a Secret or ConfigMap: custom resources, Jobs, hooks and new roles. */
export function makersOf(
  { differences }: Outcome,
  hooks: readonly Target[],
  customKinds: ReadonlySet<string>,
): Maker[] {
  const changed = differences.flatMap(({ before, after }) => {
    const ref = after && refOf(after);
    const mayMake = ref && (customKinds.has(kindKey(ref)) || (!before && (ref.kind === 'Job' || isRole(ref))));
    return mayMake ? makerOf(ref, after) : [];
  });
  return [...changed, ...hooks.flatMap(({ ref, manifest }) => (manifest ? makerOf(ref, manifest.object) : []))];
}

export function excuseOf(
  { object, message }: Harm,
  group: PodGroup | undefined,
  makers: readonly Maker[],
): Unknown | undefined {
  const excuse = (text: string): Unknown => ({ type: 'operator', object, message: text });
  const foreign = group?.after.pods.find(({ spec }) => !spec.nodeName && spec.schedulerName !== 'default-scheduler');
  if (foreign) return excuse(`Its pods are placed by ${foreign.spec.schedulerName}, which is not simulated.`);
  const [, kind, name] = /(secret|configmap) "(\S+)" not found/.exec(message) ?? [];
  if (!name) return undefined;
  const has = (rule: unknown, field: string, value: string) =>
    listAt(rule, field).some((one) => one === value || one === '*');
  const maker = makers.find(({ ref, object: whole, text }) => {
    if (ref.namespace && ref.namespace !== object.namespace) return false;
    if (isRole(ref))
      return listAt(whole, 'rules').some((rule) => has(rule, 'resources', `${kind}s`) && has(rule, 'verbs', 'create'));
    return name.startsWith(ref.name) || text.includes(`${name}"`);
  })?.ref;
  const by =
    maker && (isRole(maker) ? `a program with the ${maker.kind} ${maker.name}` : `${maker.kind} ${maker.name}`);
  return by ? excuse(`Its pods start only if ${by} leads to the ${kind} ${name}, which is missing.`) : undefined;
}
