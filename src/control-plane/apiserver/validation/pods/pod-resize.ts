/** https://kubernetes.io/docs/tasks/configure-pod-container/resize-container-resources/ */

import type { Container, Pod, PodSpec, ResourceRequirements, Volume } from '../../../../kube/api/core/v1.gen.ts';
import { qosClass } from '../../../../kube/api/helpers/pod-qos.ts';
import {
  countSet,
  forbidden,
  forbiddenIf,
  invalidIf,
  WHOLE_OBJECT,
} from '../../../../kube/api/validation/constraints.ts';
import {
  at,
  define,
  derived,
  each,
  firstError,
  paired,
  type Rule,
  type Rules,
  type Update,
  updateValidator,
  when,
} from '../../../../kube/api/validation/rules.ts';
import type { FieldError } from '../../../../kube/schema/errors/field-error.ts';
import { deepEqual } from '../../../../kube/schema/json/equal.ts';
import { compareQuantities } from '../../../../kube/schema/scalars/quantity.ts';
import type { Minor } from '../../../../lib/kubernetes-version.ts';
import { baselineMinor } from '../../../../lib/kubernetes-version.ts';
import { anyPod } from './pod.ts';
import { restartsOnResize } from './pod-containers.ts';
import { notMirror } from './pod-update.ts';

type Kind = 'containers' | 'initContainers';
type Resourced = { readonly resources?: ResourceRequirements };

const ONLY = 'only cpu and memory resources are mutable';
const lists = ['requests', 'limits'] as const;

/** The resources that a resize cannot change: everything but the amounts of CPU and memory. */
function fixedPart({ resources }: Resourced) {
  const [requests, limits] = lists.map((list) => ({ ...resources?.[list], cpu: undefined, memory: undefined }));
  return { requests, limits, claims: resources?.claims };
}

const fixedContainer = (container: Container) => ({ ...container, resources: fixedPart(container) });
/** Kubernetes also rejects resizing a pod whose containers use resource claims. */
const changesMore = ({ object, old }: Update<Container>) =>
  old.resources?.claims || !deepEqual(fixedContainer(object), fixedContainer(old));

const nothingRemoved = (what: string) =>
  lists.map(
    (list): Rule<Update<Resourced>> =>
      when(
        ({ object, old }) =>
          Object.keys(old.resources?.[list] ?? {}).some((name) => object.resources?.[list]?.[name] === undefined),
        at(`resources.${list}`, forbidden(`${what} ${list} cannot be removed`)),
      ),
  );

const hasAmounts = ({ resources }: Resourced) => lists.some((list) => countSet(resources?.[list] ?? {}) > 0);

const podLevel = define<Update<PodSpec>>(() =>
  when(
    ({ object, old }) => hasAmounts(object) || hasAmounts(old),
    when(({ object }) => !object.resources, at('resources', forbidden('pod-level resources cannot be removed')), [
      nothingRemoved('pod-level resource'),
      forbiddenIf(({ object, old }) => !deepEqual(fixedPart(object), fixedPart(old)), `${ONLY} at pod-level`),
    ]),
  ),
);

/** Rules for each container paired with its old version. */
const eachPair = (kind: Kind, part: Rules<Update<Container>>): Rule<Update<PodSpec>> =>
  at(
    kind,
    derived(({ object, old }) => paired(object[kind], old[kind]), each(part)),
  );

const sameContainers = (kind: Kind): Rule<Update<PodSpec>> =>
  when(
    ({ object, old }) => (object[kind]?.length ?? 0) !== (old[kind]?.length ?? 0),
    at(kind, forbidden(`${kind} may not be added or removed on resize`)),
    eachPair(
      kind,
      at(
        'name',
        forbiddenIf(({ object, old }) => object.name !== old.name, `${kind} may not be renamed or reordered on resize`),
      ),
    ),
  );

const containerLevel = (minor: Minor) =>
  define<Update<PodSpec>>(() =>
    firstError(
      [sameContainers('containers'), sameContainers('initContainers')],
      [
        eachPair('initContainers', nothingRemoved('resource')),
        eachPair('containers', nothingRemoved('resource')),
        eachPair('containers', at('../..', forbiddenIf(changesMore, ONLY))),
        eachPair('initContainers', [
          // Before 1.36, `unsupportedResize` checks those that are no sidecars.
          forbiddenIf(
            (pair) => (minor >= 36 || pair.old.restartPolicy === 'Always') && changesMore(pair),
            'only cpu and memory resources for init or sidecar containers are mutable',
          ),
          forbiddenIf(
            ({ object, old }) => restartsOnResize(object) && !deepEqual(object, old),
            'non-sidecar init containers with a resize policy of RestartContainer cannot be resized',
          ),
        ]),
      ],
    ),
  );

const fixedVolume = (volume: Volume) => ({
  ...volume,
  emptyDir: volume.emptyDir && { ...volume.emptyDir, sizeLimit: undefined },
});

function resizesOtherMedium({ object: { name, emptyDir }, old }: Update<Volume>): boolean {
  if (name !== old.name || !emptyDir || !old.emptyDir || emptyDir.medium === 'Memory') return false;
  const [now, before] = [emptyDir.sizeLimit, old.emptyDir.sizeLimit];
  return now === undefined || before === undefined ? now !== before : compareQuantities(now, before) !== 0;
}

const eachVolume = (part: Rules<Update<Volume>>): Rule<Update<PodSpec>> =>
  at(
    'volumes',
    derived(({ object, old }) => paired(object.volumes, old.volumes), each(part)),
  );

/** Before 1.38, the strategy has restored the volumes. */
const volumeLevel = define<Update<PodSpec>>(() =>
  when(
    ({ object, old }) => (object.volumes?.length ?? 0) !== (old.volumes?.length ?? 0),
    at('volumes', forbidden('volumes may not be added or removed on resize')),
    firstError(
      eachVolume(
        at(
          'emptyDir.sizeLimit',
          forbiddenIf(resizesOtherMedium, 'sizeLimit is only mutable for memory-backed emptyDir volumes'),
        ),
      ),
      eachVolume(
        when(
          ({ object, old }) => object.name !== old.name,
          at('name', forbidden('volumes may not be renamed or reordered on resize')),
          forbiddenIf(
            ({ object, old }) => !deepEqual(fixedVolume(object), fixedVolume(old)),
            'only sizeLimit of memory-backed emptyDir volumes is mutable on resize',
          ),
        ),
      ),
    ),
  ),
);

/** A kubelet that can resize reports the resources of running containers. */
function lacksSupport({ status }: Pod): boolean {
  const running = status.containerStatuses?.find(({ state }) => state?.running);
  return running !== undefined && !running.resources;
}

/** The spec fields that the rules above do not compare. */
const otherFields = (spec: PodSpec, other: PodSpec) => ({
  ...spec,
  containers: undefined,
  initContainers: undefined,
  volumes: undefined,
  resources: hasAmounts(spec) || hasAmounts(other) ? undefined : spec.resources,
});

const resizeValidator = (minor: Minor) =>
  updateValidator<Pod>(() =>
    firstError(
      notMirror('static pods cannot be resized'),
      at(
        WHOLE_OBJECT,
        forbiddenIf((_pod, _, { old }) => old.spec.os?.name === 'windows', 'windows pods cannot be resized'),
      ),
      // An error of `anyPod` may be tolerated later, so it must not stop the other checks.
      [
        anyPod,
        firstError(
          {
            spec: [
              invalidIf(
                (spec, _, { old }) => qosClass(spec, minor) !== (old.status.qosClass ?? qosClass(old.spec)),
                'Pod QOS Class may not change as a result of resizing',
                (_, { status }) => status.qosClass ?? '',
              ),
              forbiddenIf(
                (_spec, _, { old, minor = baselineMinor }) => minor < 38 && lacksSupport(old),
                'Pod running on node without support for resize',
              ),
              derived((object, _, { old }) => ({ object, old: old.spec }), [podLevel, containerLevel(minor)]),
            ],
          },
          { spec: derived((object, _, { old }) => ({ object, old: old.spec }), volumeLevel) },
          {
            spec: forbiddenIf(
              (spec, _, { old }) => !deepEqual(otherFields(spec, old.spec), otherFields(old.spec, spec)),
              ONLY,
            ),
          },
        ),
      ],
    ),
  );

const [until35, in36, since37] = [resizeValidator(35), resizeValidator(36), resizeValidator(37)];

/** A pod whose QoS class only the rule before 1.37 explains is resized by that rule. */
export const validatePodResize = (pod: Pod, old: Pod, minor: Minor = 36): readonly FieldError[] =>
  (minor >= 37 && qosClass(old.spec, minor) === old.status.qosClass ? since37 : minor >= 36 ? in36 : until35)(
    pod,
    old,
    { minor },
  );
