// Remedies that change a pod's specification where it comes from.

import { daemonsets, deployments, replicasets, statefulsets } from '../../../kube/api/apps/v1.gen.ts';
import { cronjobs, jobs } from '../../../kube/api/batch/v1.gen.ts';
import { type Container, type Pod, type PodSpec, pods } from '../../../kube/api/core/v1.gen.ts';
import { isPodReady, isPodTerminal } from '../../../kube/api/helpers/pod-status.ts';
import { isKind, type ObjectRef, refOf } from '../../../kube/api/machinery/object-ref.ts';
import type { KubeObject } from '../../../kube/api/machinery/resource.ts';
import { fieldOf } from '../../../kube/schema/json/fields.ts';
import { type Cluster, controllerOf, templateOf } from '../model/cluster.ts';
import {
  andThen,
  type Command,
  edit,
  type Fix,
  inNamespace,
  kubectl,
  named,
  patch,
  recreate,
} from '../model/command.ts';
import { badCondition } from '../model/conditions.ts';
import { isFlapping } from '../model/restarts.ts';
import { both, loosens, losesData, type Risk, SAFE } from '../model/risk.ts';
import { title } from '../model/text.ts';
import { deletionRisk, hasRun } from './pod-data.ts';

const MAX_DELETED = 20;

export const revisionOf = ({ metadata }: KubeObject): number =>
  Number(metadata.annotations?.['deployment.kubernetes.io/revision'] ?? 0);

export const containersOf = (spec: PodSpec | undefined): Container[] => [
  ...(spec?.initContainers ?? []),
  ...(spec?.containers ?? []),
];

/** The workload of a pod or of another workload, and the ways to change its pod template. */
export class Template {
  readonly cluster: Cluster;
  readonly workload: KubeObject;
  readonly ref: ObjectRef;
  /** Without what admission adds to pods. */
  readonly spec: PodSpec;

  constructor(cluster: Cluster, object: KubeObject) {
    this.cluster = cluster;
    this.workload = cluster.workloadOf(object);
    this.ref = refOf(this.workload);
    this.spec = templateOf(this.workload)?.spec ?? { containers: [] };
  }

  container(name: string): Container | undefined {
    return containersOf(this.spec).find((one) => one.name === name);
  }

  /** `spec` is a strategic merge patch of the PodSpec, and `risk` is that of the patch. That of replacing pods is added. */
  change(text: string, spec: object, risk: Risk): Fix {
    const { workload, ref } = this;
    const owner = controllerOf(workload);
    if (owner && /^(Pod|Job)$/.test(workload.kind)) return this.#elsewhere(text);
    if (isKind(workload, pods)) {
      const commands = [
        recreate(ref, { spec: { ...spec, ephemeralContainers: workload.spec.ephemeralContainers && null } }),
      ];
      const cost = 'The pod is deleted and created again, without its logs, files and emptyDir volumes.';
      return { text, commands, risk: both(risk, losesData(cost)) };
    }
    if (isKind(workload, jobs)) return this.replaceJob(text, {}, risk, spec);
    const body = { spec: { template: { spec } } };
    const commands = [patch(ref, isKind(workload, cronjobs) ? { spec: { jobTemplate: body } } : body)];
    return this.#rolledOut(text, commands, both(risk, deletionRisk(this.pods(), this.cluster)));
  }

  /** A Job is immutable, and a new one may not have the selector and labels that were generated for the old. */
  replaceJob(text: string, jobSpec: object, risk: Risk, spec?: object): Fix {
    const labels = {
      'controller-uid': null,
      'batch.kubernetes.io/controller-uid': null,
      'job-name': null,
      'batch.kubernetes.io/job-name': null,
    };
    const metadata = fieldOf(this.workload, 'spec', 'manualSelector') ? undefined : { labels };
    const body = { metadata, spec: { ...jobSpec, selector: metadata && null, template: { metadata, spec } } };
    const cost = 'The Job is deleted with its pods and their logs, and its work runs again from the start.';
    return { text, commands: [recreate(this.ref, body)], risk: both(risk, losesData(cost)) };
  }

  changeContainer(text: string, name: string, fields: object, risk: Risk, spec: object = {}): Fix {
    if (!this.container(name)) return { text: `${text} Container ${name} is injected: change what injects it.` };
    return this.change(text, { ...this.containerPatch([name], () => fields), ...spec }, risk);
  }

  /** The part of a patch that changes several containers. */
  containerPatch(names: readonly string[], fieldsOf: (container: Container) => object): object {
    const part = (containers: readonly Container[] = []) => {
      const chosen = containers.filter(({ name }) => names.includes(name));
      return chosen.length > 0 ? chosen.map((one) => ({ name: one.name, ...fieldsOf(one) })) : undefined;
    };
    return { initContainers: part(this.spec.initContainers), containers: part(this.spec.containers) };
  }

  /** For a change that only the user can write. */
  byHand(text: string): Fix {
    if (!/^(Pod|Job)$/.test(this.workload.kind))
      return this.#rolledOut(`${text} ${deletionRisk(this.pods(), this.cluster).cost}`.trim(), [edit(this.ref)], SAFE);
    if (controllerOf(this.workload)) return this.#elsewhere(text);
    return {
      text: `${text} The field is immutable, so ${title(this.ref)} has to be created anew, without its logs and files.`,
    };
  }

  /** A rollback if an earlier revision still serves, because that needs no knowledge. Otherwise `fix`. */
  rollBackOr(fix: Fix): Fix {
    const { workload, cluster } = this;
    if (!isKind(workload, deployments) || workload.spec.paused) return fix;
    const [current, ...older] = cluster.children(replicasets, workload).sort((a, b) => revisionOf(b) - revisionOf(a));
    const good = older.find((set) => set.status.availableReplicas && cluster.children(pods, set).every(isSteady));
    if (!good || !current) return fix;
    const risk =
      confinementOf(good) === confinementOf(current)
        ? SAFE
        : loosens('That revision has other volumes, Secrets, nodes, security settings or another ServiceAccount.');
    return {
      risk: both(risk, deletionRisk(cluster.children(pods, current), cluster)),
      text: `${fix.text} Revision ${revisionOf(good)} still works; this goes back to it.`,
      commands: [kubectl('rollout', 'undo', ...named(this.ref), `--to-revision=${revisionOf(good)}`)],
    };
  }

  /** For a remedy outside the template. What has finished or given up does not notice it by itself. */
  thenRetry(fix: Fix): Fix {
    const { workload } = this;
    const hasFailed = isKind(workload, pods)
      ? isPodTerminal(workload)
      : isKind(workload, jobs) && !!badCondition(workload, 'Failed');
    return hasFailed ? andThen(fix, this.change('', {}, SAFE)) : fix;
  }

  /** The pods that a change of the template replaces. */
  pods(): Pod[] {
    const { workload, cluster } = this;
    return [workload, ...cluster.children(replicasets, workload)].flatMap((owner) => cluster.children(pods, owner));
  }

  #elsewhere(text: string): Fix {
    const owner = controllerOf(this.workload);
    const where = owner?.kind === 'Node' ? `the static pod's file on node ${owner.name}` : owner && title(owner);
    return { text: `${text} Make the change in ${where}.` };
  }

  /** Adds what the workload needs to replace its broken pods. */
  #rolledOut(text: string, commands: readonly Command[], risk: Risk): Fix {
    const { workload, cluster, ref } = this;
    const owner = controllerOf(workload);
    const fix = { text: owner ? `${text} ${title(owner)} may undo this: change it there too.` : text, commands, risk };
    const remove = (kind: string, objects: readonly KubeObject[]) => {
      const names = objects.slice(0, MAX_DELETED).map(({ metadata }) => metadata.name);
      return names.length > 0
        ? [kubectl('delete', kind, ...names, ...inNamespace(ref.namespace), '--ignore-not-found')]
        : [];
    };
    if (isKind(workload, deployments))
      return workload.spec.paused ? andThen(fix, resume('Its rollout is paused.', ref)) : fix;
    if (isKind(workload, cronjobs)) {
      const stuck = cluster.children(jobs, workload).filter(({ status }) => status.active && !status.ready);
      const hasWorked = stuck.some((job) => cluster.children(pods, job).some(hasRun));
      return andThen(fix, {
        text: 'The next run uses it.',
        commands: remove('job', stuck),
        risk: hasWorked ? losesData('The unfinished Jobs are deleted, with their pods and logs.') : SAFE,
      });
    }
    if (isKind(workload, daemonsets) && workload.spec.updateStrategy?.type !== 'OnDelete') return fix;
    if (isKind(workload, statefulsets) && workload.spec.updateStrategy?.type === 'Recreate') return fix;
    // Restarts long ago are no reason: deleting every replica at once would take a working database down.
    const broken = cluster
      .children(pods, workload)
      .filter((pod) => !isPodReady(pod) || pod.status.containerStatuses?.some((one) => isFlapping(one, cluster.now)));
    return andThen(fix, { text: '', commands: remove('pod', broken), risk: deletionRisk(broken, cluster) });
  }
}

export const resume = (text: string, deployment: ObjectRef): Fix => ({
  text,
  commands: [kubectl('rollout', 'resume', ...named(deployment))],
  risk: loosens('Resuming rolls out every change that the pause has held back.'),
});

function confinementOf(set: KubeObject): string {
  const spec = templateOf(set)?.spec;
  const { volumes, serviceAccountName, automountServiceAccountToken, securityContext, runtimeClassName } = spec ?? {};
  const containers = containersOf(spec).map((one) => [
    one.securityContext,
    one.volumeMounts,
    one.envFrom,
    one.env?.flatMap(({ valueFrom }) => valueFrom?.secretKeyRef ?? []) ?? [],
  ]);
  const placement = [spec?.nodeSelector, spec?.affinity?.nodeAffinity, spec?.tolerations];
  const hosts = [spec?.hostNetwork, spec?.hostPID, spec?.hostIPC];
  return JSON.stringify([
    volumes,
    serviceAccountName,
    automountServiceAccountToken,
    securityContext,
    runtimeClassName,
    containers,
    hosts,
    placement,
  ]);
}

const isSteady = (pod: Pod): boolean =>
  isPodReady(pod) && !pod.status.containerStatuses?.some(({ restartCount }) => restartCount > 1);
