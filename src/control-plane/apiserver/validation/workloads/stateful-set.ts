import type {
  RollingUpdateStatefulSetStrategy,
  StatefulSet,
  StatefulSetSpec,
  StatefulSetUpdateStrategy,
} from '../../../../kube/api/apps/v1.gen.ts';
import type { PodTemplateSpec, Volume } from '../../../../kube/api/core/v1.gen.ts';
import type { VersionAndGates } from '../../../../kube/api/feature-gates.ts';
import {
  forbiddenIf,
  immutable,
  invalid,
  invalidIf,
  missing,
  oneOf,
  required,
} from '../../../../kube/api/validation/constraints.ts';
import {
  atMost100Percent,
  countOrPercent,
  dnsLabel,
  matches,
  nonNegative,
} from '../../../../kube/api/validation/formats.ts';
import {
  cases,
  define,
  derived,
  each,
  optional,
  orElse,
  orEmpty,
  type Rule,
  type Update,
  updateValidator,
  validate,
  type Write,
  whenParent,
} from '../../../../kube/api/validation/rules.ts';
import { deepEqual } from '../../../../kube/schema/json/equal.ts';
import { longRunning, podTemplate, podTemplateMetadata } from '../pods/pod-spec.ts';
import { claimSpec } from '../storage/persistent-volume-claim.ts';
import { collisionsOnlyGrow, isZero, partOfReady, partOfReplicas, selectorAndTemplate } from './workloads.ts';

const goRollingUpdate = ({ partition = 0 }: RollingUpdateStatefulSetStrategy) => ({
  Partition: partition,
  MaxUnavailable: null,
});

type Context = Write<StatefulSet> & Pick<VersionAndGates, 'minor'>;

const unknownStrategy = (choices: string) =>
  invalid<StatefulSetUpdateStrategy, unknown, unknown>(`must be ${choices}`, ({ type, rollingUpdate }) => ({
    Type: type,
    RollingUpdate: rollingUpdate ? goRollingUpdate(rollingUpdate) : null,
  }));

const notRolling = define<StatefulSetUpdateStrategy>(() => ({
  rollingUpdate: invalid("only allowed for updateStrategy 'RollingUpdate'", goRollingUpdate),
}));

const strategies = (hasRecreate: boolean) =>
  define<StatefulSetUpdateStrategy>(() =>
    cases(
      ({ type }): string | undefined => type,
      {
        '': missing(),
        OnDelete: notRolling,
        ...(hasRecreate && { Recreate: notRolling }),
        RollingUpdate: {
          rollingUpdate: {
            partition: nonNegative,
            maxUnavailable: [countOrPercent, invalidIf(isZero, 'cannot be 0'), atMost100Percent],
          },
        },
      },
      unknownStrategy(hasRecreate ? "'RollingUpdate', 'OnDelete', or 'Recreate'" : "'RollingUpdate' or 'OnDelete'"),
    ),
  );

const allowsRecreate = (_: unknown, { minor, old }: Context) =>
  minor >= 38 || old?.spec.updateStrategy.type === 'Recreate';

/** The controller sets each pod's host name, and adds a volume for each claim template. */
function effectiveTemplate(template: PodTemplateSpec, { volumeClaimTemplates = [] }: StatefulSetSpec): PodTemplateSpec {
  const names = new Set(volumeClaimTemplates.map(({ metadata }) => metadata?.name ?? ''));
  const claims = [...names].map((name): Volume => ({ name, persistentVolumeClaim: { claimName: name } }));
  const volumes = [...claims, ...(template.spec.volumes ?? []).filter(({ name }) => !names.has(name))];
  return { ...template, spec: { ...template.spec, hostname: undefined, subdomain: undefined, volumes } };
}

const retention = orEmpty(oneOf('Retain', 'Delete'));

/** An update cannot change these fields, so stored values may stay invalid. */
const onCreate = <T>(part: Rule<T>): Rule<T, Write<StatefulSet>> => whenParent((_, { old }) => !old, part);

const statefulSet = define<StatefulSet, Context>(() => ({
  spec: [
    {
      podManagementPolicy: required(matches(/^(?:OrderedReady|Parallel)$/, "must be 'OrderedReady' or 'Parallel'")),
      updateStrategy: [
        whenParent(allowsRecreate, strategies(true)),
        whenParent((spec, context) => !allowsRecreate(spec, context), strategies(false)),
      ],
      persistentVolumeClaimRetentionPolicy: orElse({}, { whenDeleted: retention, whenScaled: retention }),
      volumeClaimTemplates: each({ spec: onCreate(claimSpec) }),
      replicas: nonNegative,
      minReadySeconds: nonNegative,
      ordinals: { start: nonNegative },
      serviceName: optional(onCreate(dnsLabel)),
    },
    // Kubernetes reports errors in the template's metadata twice.
    selectorAndTemplate<StatefulSetSpec>(
      'statefulset',
      '',
      derived(effectiveTemplate, [podTemplate, podTemplateMetadata]),
    ),
    { template: longRunning('StatefulSet') },
  ],
}));

const mutable = [
  'replicas',
  'ordinals',
  'template',
  'updateStrategy',
  'revisionHistoryLimit',
  'persistentVolumeClaimRetentionPolicy',
  'minReadySeconds',
];
const fixedPart = (spec: StatefulSetSpec) =>
  Object.fromEntries(Object.entries(spec).filter(([field]) => !mutable.includes(field)));

const update = define<StatefulSet, Context & Update<StatefulSet>>(() => [
  statefulSet,
  {
    spec: [
      forbiddenIf(
        (spec, _, { old, minor }) => minor < 37 && !deepEqual(fixedPart(spec), fixedPart(old.spec)),
        `updates to statefulset spec for fields other than '${mutable.slice(0, -1).join("', '")}' and '${mutable.at(-1)}' are forbidden`,
      ),
      whenParent((_, { minor }) => minor >= 37, {
        selector: immutable(({ old }) => old.spec.selector),
        volumeClaimTemplates: immutable(({ old }) => old.spec.volumeClaimTemplates),
        serviceName: orElse(
          '',
          immutable(({ old }) => old.spec.serviceName ?? ''),
        ),
        podManagementPolicy: immutable(({ old }) => old.spec.podManagementPolicy),
      }),
    ],
  },
]);

export const validateStatefulSet = (object: StatefulSet, { minor }: VersionAndGates) =>
  validate(statefulSet, object, { object, old: undefined, minor });
export const validateStatefulSetUpdate = (object: StatefulSet, old: StatefulSet, { minor }: VersionAndGates) =>
  validate(update, object, { object, old, minor });

export const validateStatefulSetStatusUpdate = updateValidator<StatefulSet>(() => ({
  status: [
    {
      replicas: nonNegative,
      readyReplicas: nonNegative,
      currentReplicas: nonNegative,
      updatedReplicas: nonNegative,
      availableReplicas: nonNegative,
      observedGeneration: nonNegative,
      collisionCount: nonNegative,
    },
    {
      readyReplicas: partOfReplicas,
      currentReplicas: partOfReplicas,
      updatedReplicas: partOfReplicas,
      availableReplicas: [partOfReplicas, partOfReady('status.readyReplicas')],
    },
    collisionsOnlyGrow,
  ],
}));
