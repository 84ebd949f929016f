import { daemonsets } from '../../api/apps/v1.gen.ts';
import { jobs } from '../../api/batch/v1.gen.ts';
import { REQUIRE_MOUNTS_ANNOTATION } from '../../api/contracts/declared-volumes.ts';
import { events, type Pod, pods } from '../../api/core/v1.gen.ts';
import { isPodActive, isPodTerminating, podCondition } from '../../api/helpers/pod-status.ts';
import { runSecondsAnnotation } from '../../api/machinery/annotations.ts';
import { findCondition } from '../../api/machinery/conditions.ts';
import { unlessNotFound } from '../../api/machinery/errors.ts';
import { digest, objectName, unlessEmpty } from '../convert/manifest.ts';
import { mayBeServer } from '../convert/replicas.ts';
import { POPULATE_CONTAINER } from '../convert/storage.ts';
import { type Workload, workloadManifest } from '../convert/workload.ts';
import type { Service } from '../model/types.ts';
import { imageVolumesAnnotation, NO_SHELL_ANNOTATION, REVISION_ANNOTATION } from './annotations.ts';
import { podsOf, remove, type Session } from './inventory.ts';
import { apply, existing } from './preflight.ts';
import {
  type Condition,
  cannotPopulate,
  GOALS,
  isStuck,
  type Progress,
  podProgress,
  serviceProgress,
  unmountedVolumes,
} from './progress.ts';
import { seedFromNode } from './seed.ts';

/** Warning events are shown once a wait has lasted this long. */
const EXPLAIN_AFTER_MS = 5000;

/** The node refuses a container until the VOLUME paths of its image have mounts. */
export class UnmountedVolumesError extends Error {
  override name = 'UnmountedVolumesError';
  readonly image: string;
  readonly paths: readonly string[];

  constructor(image: string, paths: readonly string[]) {
    super(`the image ${image} declares volumes that cannot be mounted: ${paths.join(', ')}; correct its VOLUME lines`);
    this.image = image;
    this.paths = paths;
  }
}

/** Brings one workload up, and waits for its conditions. */
export class Rollout {
  readonly #session: Session;
  readonly #inputs: readonly unknown[];
  readonly #name: string;
  readonly #waits = new Map<string, Promise<void>>();
  readonly #explained = new Set<string>();
  readonly #workload: Workload;
  readonly #pollMs: number;
  #noShell: readonly string[] = [];
  #hasReplaced = false;

  /** `inputs` are the image ID and the resourceVersions of its Secrets and ConfigMaps. */
  constructor(session: Session, workload: Workload, inputs: readonly unknown[], pollMs: number) {
    this.#session = session;
    this.#pollMs = pollMs;
    this.#workload = workload;
    this.#inputs = inputs;
    this.#name = workload.service.name;
  }

  async start(recreate: boolean): Promise<void> {
    const session = this.#session;
    const before = await podsOf(session, this.#name);
    const earlier = before.find((pod) => revisionOf(pod) === this.revision);
    this.#noShell = earlier ? noShellOf(earlier) : [];
    this.#hasReplaced = before.length > 0 && (recreate || !earlier);
    if (recreate) await this.#remove();
    await this.#apply();
    for (const { name } of this.#workload.members) await this.until('service_started', name);
  }

  /** Whether `start` changed a service that was running. */
  get hasReplaced(): boolean {
    return this.#hasReplaced;
  }

  /** `name` is that of one of the workload's services. */
  until(condition: Condition, name: string): Promise<void> {
    const { members, service } = this.#workload;
    const key = `${name} ${condition}`;
    const wait = this.#waits.get(key) ?? this.#wait(condition, members.find((one) => one.name === name) ?? service);
    this.#waits.set(key, wait);
    return wait;
  }

  /** Changes whenever the pods must be replaced. */
  get revision(): string {
    const { template, kind, service, name, replicas } = this.#workload;
    const job = kind === 'Job' && [
      replicas,
      service.deploy.restart?.when,
      service.deploy.restart?.attempts,
      service.awaited,
    ];
    return digest(JSON.stringify([template, kind, name, job, this.#inputs]));
  }

  async #currentPods(): Promise<Pod[]> {
    const { revision } = this;
    return (await podsOf(this.#session, this.#name)).filter(
      (pod) => revisionOf(pod) === revision && noShellOf(pod).join() === this.#noShell.join() && !isLeaving(pod),
    );
  }

  async #remove(): Promise<void> {
    const manifest = workloadManifest(this.#session.project, this.#workload);
    const current = await existing(this.#session, manifest);
    if (current) await remove(this.#session, { ...manifest, metadata: current.metadata });
  }

  async #apply(): Promise<void> {
    const session = this.#session;
    const { template, kind, service } = this.#workload;
    const metadata = {
      ...template.metadata,
      annotations: {
        // Simulated nodes complete a Job's pods at once.
        ...(kind === 'Job' && mayBeServer(service) && { [runSecondsAnnotation]: 'Infinity' }),
        ...template.metadata?.annotations,
        ...imageVolumeAnnotations(this.#workload),
        [REVISION_ANNOTATION]: this.revision,
        ...(this.#noShell.length > 0 && { [NO_SHELL_ANNOTATION]: this.#noShell.join() }),
      },
    };
    const initContainers = template.spec?.initContainers?.filter(({ name = '' }) => !this.#noShell.includes(name));
    const spec = { ...template.spec, initContainers: initContainers && unlessEmpty(initContainers) };
    const manifest = workloadManifest(session.project, { ...this.#workload, template: { metadata, spec } });
    const current = await this.#currentPods();
    if (manifest.type === jobs) {
      // A Job is immutable. Like an exited container in Compose, a finished one runs again.
      if (!current.some((pod) => isPodActive(pod) && !isStuck(pod))) await this.#remove();
    } else {
      for (const { metadata } of current.filter(isStuck))
        await session.client
          .resource(pods)
          .delete(objectName(session.project), metadata.name, { preconditions: { uid: metadata.uid } })
          .catch(unlessNotFound);
    }
    await apply(session, manifest);
  }

  async #wait(condition: Condition, member: Service): Promise<void> {
    const { name } = member;
    const { clock, deadline, report, project } = this.#session;
    for (let explainAt = clock.now() + EXPLAIN_AFTER_MS; ; await clock.sleep(this.#pollMs)) {
      const current = await this.#currentPods();
      const [unmounted] = current.flatMap((pod) => unmountedVolumes(pod) ?? []);
      if (unmounted) throw new UnmountedVolumesError(unmounted.image, unmounted.paths);
      const pod = current.find(cannotPopulate);
      const noShell = pod && cannotPopulate(pod);
      if (noShell) {
        const left = await seedFromNode(this.#session, this.#workload, pod, noShell);
        if (left.length > 0)
          report(
            `${this.#name}: the image has no shell, so its files are not copied into empty volumes: ${left.join(', ')}`,
          );
        this.#noShell = [...this.#noShell, noShell];
        await this.#apply();
        continue;
      }
      const progress = await this.#progress(current, condition, member);
      if (progress.state === 'met') return;
      const hint = `see "skiff compose logs -p ${project} ${name}" and "kubectl describe pods -n ${objectName(project)}"`;
      if (progress.state === 'failed') throw new Error(`${name}: ${progress.reason}; ${hint}`);
      if (clock.now() > deadline) throw new Error(`${name}: not ${GOALS[condition]} within --wait-timeout; ${hint}`);
      if (clock.now() > explainAt) {
        explainAt = clock.now() + EXPLAIN_AFTER_MS;
        await this.#explain(current);
      }
    }
  }

  async #progress(current: readonly Pod[], condition: Condition, member: Service): Promise<Progress> {
    const { client, clock, project } = this.#session;
    const { kind, name, node } = this.#workload;
    const namespace = objectName(project);
    let wanted = this.#workload.replicas;
    if (kind === 'DaemonSet') {
      const { metadata, status } = await client.resource(daemonsets).get(namespace, name);
      if (status.observedGeneration !== metadata.generation) return { state: 'waiting' };
      wanted = status.desiredNumberScheduled;
      // A node that was chosen by its labels may have a taint.
      if (wanted === 0 && !node) return { state: 'failed', reason: 'no node meets its placement constraints' };
    }
    const toward = (goal: Condition) =>
      serviceProgress(
        current.map((pod) => podProgress(pod, goal, member, clock.now())),
        wanted,
      );
    const progress = toward(condition);
    // A rolling update pauses at a replica that does not become healthy.
    if (kind !== 'Job' && progress.state === 'waiting' && current.length < wanted) {
      const health = toward('service_healthy');
      if (health.state === 'failed') return health;
    }
    if (kind !== 'Job' || progress.state !== 'waiting') return progress;
    // A Job that runs out of attempts deletes its pods.
    const { status } = await client.resource(jobs).get(namespace, name);
    const failure = findCondition(status.conditions, 'Failed');
    return failure && current.length === 0 ? { state: 'failed', reason: failure.message ?? 'failed' } : progress;
  }

  /** Shows why pods are not created, scheduled or healthy. */
  async #explain(current: readonly Pod[]): Promise<void> {
    const { client, project, report } = this.#session;
    const { items } = await client.resource(events).list(objectName(project), { fieldSelector: 'type=Warning' });
    const owners = new RegExp(`^${this.#workload.name}(-[a-z0-9]+)?$`);
    for (const {
      involvedObject: { uid, name = '' },
      reason,
      message = '',
    } of items) {
      const concerns =
        current.length > 0
          ? current.some(({ metadata }) => metadata.uid === uid)
          : reason === 'FailedCreate' && owners.test(name);
      if (!concerns || this.#explained.has(message)) continue;
      this.#explained.add(message);
      report(`${this.#name}: waiting: ${message.trim()}`);
    }
  }
}

/**
 * Annotations that make the kubelet refuse a container while a VOLUME has no claim, and that list the paths that have
 * one.
 */
function imageVolumeAnnotations({ members, template }: Workload): Record<string, string> {
  const { initContainers = [], containers = [] } = template.spec ?? {};
  const steps = initContainers.filter(
    ({ name = '', image }) => !name.startsWith(POPULATE_CONTAINER) && members.some((member) => member.image === image),
  );
  const recorded = members.flatMap(({ name, mounts }): [string, string][] => {
    const paths = mounts.flatMap((mount) => (mount.type === 'volume' && mount.fromImage ? mount.target : []));
    return paths.length > 0 ? [[imageVolumesAnnotation(objectName(name)), JSON.stringify(paths)]] : [];
  });
  return {
    [REQUIRE_MOUNTS_ANNOTATION]: [...steps, ...containers].map(({ name }) => name).join(),
    ...Object.fromEntries(recorded),
  };
}

/** An evicted pod stays as Failed beside its replacement. */
const isLeaving = (pod: Pod) =>
  isPodTerminating(pod) || (pod.status.phase === 'Failed' && podCondition(pod, 'DisruptionTarget')?.status === 'True');
const revisionOf = ({ metadata }: Pod) => metadata.annotations?.[REVISION_ANNOTATION];
const noShellOf = ({ metadata }: Pod) => metadata.annotations?.[NO_SHELL_ANNOTATION]?.split(',') ?? [];
