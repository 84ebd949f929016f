import { type Namespace, namespaces } from '../../../api/core/v1.gen.ts';
import { isAlreadyExists } from '../../../api/errors.ts';
import type { Labels } from '../../../api/labels.ts';
import type { LevelVersion } from '../../../api/pod-security/levels.ts';
import { compareLevels, describe, isLevel, labelPrefix } from '../../../api/pod-security/policy.ts';
import type { Client, ResourceClient } from '../../../client/client.ts';
import type { InformerDependencies } from '../../../client/informer.ts';
import { KeyedLock } from '../../../utils/keyed-lock.ts';
import { HUB_LABEL, OPEN_LABEL } from '../api/names.ts';
import { reducedInformer } from './reduced-informer.ts';

const ENFORCE = `${labelPrefix}enforce`;

/**
 * Why the hub may not write objects of `kind` to a namespace that it did not create. Pods can use every Secret and
 * ServiceAccount of their namespace, and those of a member's own namespace may have rights far beyond it.
 */
export function foreignNamespaceProblem(
  name: string,
  labels: Labels,
  kind: string,
  required: LevelVersion,
): string | undefined {
  if (labels[OPEN_LABEL] === 'true') return undefined;
  const remedy = `to allow it, run in the member: kubectl label namespace ${name} ${OPEN_LABEL}=true`;
  if (name !== 'default') return `the member has its own namespace ${name}; ${remedy}`;
  // With a RoleBinding, a pod could create pods that the hub never checks.
  const level = labels[ENFORCE] ?? '';
  const enforces = compareLevels(isLevel(level) ? level : 'privileged', required.level) >= 0;
  if (enforces || kind !== 'rbac.authorization.k8s.io/RoleBinding') return undefined;
  return `the member's namespace ${name} does not enforce the Pod Security level ${required.level}; ${remedy}`;
}

/** Creates the namespaces that copies need in one member. It never deletes one: others may have put objects there. */
export class MemberNamespaces {
  readonly #api: ResourceClient<Namespace>;
  readonly #hubId: string;
  readonly #lock = new KeyedLock();
  readonly informer;

  constructor(client: Client, hubId: string, dependencies: InformerDependencies) {
    this.#api = client.resource(namespaces);
    this.#hubId = hubId;
    this.informer = reducedInformer(this.#api, {}, dependencies, ({ metadata }) => metadata.labels ?? {});
  }

  /** Throws if the hub may not write objects of `kind` there. */
  async prepare(name: string, kind: string, podSecurity: LevelVersion): Promise<void> {
    const [level = '', version = ''] = describe(podSecurity).split(':');
    const wanted = { [HUB_LABEL]: this.#hubId, [ENFORCE]: level, [`${ENFORCE}-version`]: version };
    const cached = () => this.informer.store.get('', name)?.data;
    const labels = cached() ?? (await this.#lock.run(name, async () => cached() ?? this.#create(name, wanted)));
    if (labels[HUB_LABEL] !== this.#hubId) {
      const problem = foreignNamespaceProblem(name, labels, kind, podSecurity);
      if (problem) throw new Error(problem);
    } else if (Object.entries(wanted).some(([key, value]) => labels[key] !== value)) {
      await this.#api.patch('', name, { type: 'merge', body: { metadata: { labels: wanted } } });
    }
  }

  async #create(name: string, labels: Labels): Promise<Labels> {
    const { metadata } = await this.#api.create('', { metadata: { name, labels } }).catch((error: unknown) => {
      if (!isAlreadyExists(error)) throw error;
      return this.#api.get('', name);
    });
    return metadata.labels ?? {};
  }
}
