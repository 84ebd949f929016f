/** https://kubernetes.io/docs/concepts/cluster-administration/flow-control/ */

import type {
  FlowSchema,
  LimitResponse,
  PolicyRulesWithSubjects,
  PriorityLevelConfiguration,
  PriorityLevelConfigurationSpec,
  QueuingConfiguration,
  Subject,
} from '../../../../kube/api/flowcontrol/v1.gen.ts';
import { dns1123LabelProblems } from '../../../../kube/api/machinery/names.ts';
import {
  atLeast,
  between,
  forbidden,
  forbiddenIf,
  invalidIf,
  missingIf,
  required,
  satisfies,
  unique,
  unsupported,
} from '../../../../kube/api/validation/constraints.ts';
import { atMost, dnsLabel, dnsSubdomain, matches, wildcardAlone } from '../../../../kube/api/validation/formats.ts';
import {
  cases,
  define,
  each,
  firstError,
  isEmpty,
  orEmpty,
  type Rule,
  type Rules,
  validator,
  when,
  whenParent,
  writeValidator,
} from '../../../../kube/api/validation/rules.ts';
import { deepEqual } from '../../../../kube/schema/json/equal.ts';
import { baselineMinor } from '../../../../lib/kubernetes-version.ts';
import { goValue } from '../shared/go-value.ts';
import { mandatoryLevels, mandatorySchemas } from './flowcontrol-mandatory.ts';

const knownVerbs = ['create', 'delete', 'deletecollection', 'get', 'list', 'patch', 'proxy', 'update', 'watch'];

const status = define<FlowSchema['status'] | PriorityLevelConfiguration['status']>(() => ({
  conditions: each({ type: orEmpty(unique(), required()) }),
}));

const needed = <T>(field: string, kind: string, part: Rules<T>): Rule<T> =>
  required(part, `${field} is required when subject kind is '${kind}'`);
const onlyFor = (field: string, kind: string): Rule<unknown, unknown, Subject> =>
  forbiddenIf((_, subject) => subject.kind !== kind, `${field} is forbidden when subject kind is not '${kind}'`);

const otherKinds = define<Subject>(() => ({
  serviceAccount: onlyFor('serviceAccount', 'ServiceAccount'),
  user: onlyFor('user', 'User'),
  group: onlyFor('group', 'Group'),
}));

const subject = define<Subject>(() =>
  cases(
    ({ kind }) => kind,
    {
      User: [{ user: needed('user', 'User', { name: required() }) }, otherKinds],
      Group: [{ group: needed('group', 'Group', { name: required() }) }, otherKinds],
      ServiceAccount: [
        {
          serviceAccount: needed('serviceAccount', 'ServiceAccount', {
            name: required(when((name) => name !== '*', dnsSubdomain)),
            namespace: required(dnsLabel, 'must specify namespace for service account'),
          }),
        },
        otherKinds,
      ],
    },
    { kind: unsupported(['Group', 'ServiceAccount', 'User']) },
  ),
);

const wildcardOr = (what: string, part: Rules<readonly string[]>): Rule<readonly string[]> =>
  when((list) => list.includes('*'), wildcardAlone(what), part);

const verbs = define<readonly string[]>(() =>
  required(
    wildcardOr(
      'verbs',
      when((list) => !list.every((verb) => knownVerbs.includes(verb)), unsupported(knownVerbs)),
    ),
    'verbs must contain at least one value',
  ),
);

const nonResourceUrl = define<string>(() =>
  firstError(
    invalidIf(isEmpty, 'must not be empty'),
    matches(/^\//, 'must start with slash'),
    invalidIf((url) => url.includes(' '), 'must not contain white-space'),
    invalidIf((url) => url.includes('//'), 'must not contain double slash'),
    matches(/^[^*]*(?:\/\*)?$/, 'wildcard can only do suffix matching'),
  ),
);

const namespace = define<string>(() =>
  satisfies((name) =>
    dns1123LabelProblems(name).map((problem) => `each member of this list must be '*' or a DNS-1123 label; ${problem}`),
  ),
);

const policyRules = define<PolicyRulesWithSubjects>(() => [
  { subjects: required(each(subject), 'subjects must contain at least one value') },
  missingIf(
    (rule) => !rule.resourceRules?.length && !rule.nonResourceRules?.length,
    'at least one of resourceRules and nonResourceRules has to be non-empty',
  ),
  {
    resourceRules: each({
      verbs,
      apiGroups: required(wildcardAlone('api groups'), 'resource rules must supply at least one api group'),
      resources: required(wildcardAlone('resources'), 'resource rules must supply at least one resource'),
      namespaces: [
        whenParent(
          ({ clusterScope }) => !clusterScope,
          required([], 'resource rules that are not cluster scoped must supply at least one namespace'),
        ),
        wildcardOr('namespaces', each(namespace)),
      ],
    }),
    nonResourceRules: each({
      verbs,
      nonResourceURLs: required(
        wildcardOr('non-resource URLs', each(nonResourceUrl)),
        'nonResourceURLs must contain at least one value',
      ),
    }),
  },
]);

export const validateFlowSchema = validator<FlowSchema>(() => ({
  spec: [
    {
      matchingPrecedence: [
        atLeast(1, 'must be a positive value'),
        atMost(10_000, 'must not be greater than 10000'),
        invalidIf(
          (value, _, { object }) => value === 1 && object.metadata.name !== 'exempt',
          "only the schema named 'exempt' may have matchingPrecedence 1",
        ),
      ],
      distinguisherMethod: {
        type: when(
          (type) => type !== 'ByNamespace' && type !== 'ByUser',
          unsupported(['ByNamespace', 'ByUser'], (Type) => ({ Type })),
        ),
      },
      priorityLevelConfiguration: { name: required(dnsSubdomain, 'must reference a priority level') },
      rules: each(policyRules),
    },
    invalidIf(
      (spec, { metadata }) =>
        mandatorySchemas.some((fixed) => fixed.metadata.name === metadata.name && !deepEqual(spec, fixed.spec)),
      (_, { metadata }) => `spec of '${metadata.name}' must equal the fixed value`,
      (spec) => goValue('FlowSchemaSpec', spec),
    ),
  ],
  status,
}));

export const validateFlowSchemaStatusUpdate = validator<FlowSchema>(() => ({ status }));

/** A hand of queues is dealt from the bits of one hash. */
const HASH_BITS = 60;
const mustBePositive = atLeast(1, 'must be positive');

const queuing = define<QueuingConfiguration>(() => ({
  queueLengthLimit: mustBePositive,
  queues: [mustBePositive, atMost(10_000_000, 'must not be greater than 10000000')],
  handSize: firstError(
    mustBePositive,
    invalidIf(
      (size, { queues }) => size > queues,
      (_, { queues }) => `should not be greater than queues (${queues})`,
    ),
    invalidIf(
      (size, { queues }) => Math.ceil(Math.log2(queues) * size) > HASH_BITS,
      (size, { queues }) =>
        `required entropy bits of deckSize ${queues} and handSize ${size} should not be greater than ${HASH_BITS}`,
    ),
  ),
}));

const limitResponse = define<LimitResponse>(() =>
  cases(
    ({ type }) => type,
    {
      Reject: { queuing: forbidden('must be nil if limited.limitResponse.type is not Limited') },
      Queue: { queuing: required(queuing, 'must not be empty if limited.limitResponse.type is Limited') },
    },
    { type: unsupported(['Queue', 'Reject']) },
  ),
);

const nominalConcurrencyShares = atLeast(0, 'must be a non-negative integer');
const lendablePercent = between(0, 100);

const levelSpec = define<PriorityLevelConfigurationSpec>(() =>
  cases(
    ({ type }) => type,
    {
      Exempt: {
        limited: forbidden('must be nil if the type is not Limited'),
        exempt: { nominalConcurrencyShares, lendablePercent },
      },
      Limited: {
        exempt: forbidden('must be nil if the type is Limited'),
        limited: required(
          {
            nominalConcurrencyShares,
            limitResponse,
            lendablePercent,
            borrowingLimitPercent: atLeast(0, 'if specified, must be a non-negative integer'),
          },
          'must not be empty when type is Limited',
        ),
      },
    },
    { type: unsupported(['Exempt', 'Limited']) },
  ),
);

const unknownResponse = define<LimitResponse>(() =>
  when(({ type }) => type !== 'Queue' && type !== 'Reject', { queuing: forbidden('') }),
);

/** From 1.37, the parts of a level that its type does not select are checked too. */
const unselectedParts = define<PriorityLevelConfigurationSpec>(() => [
  when(({ type }) => type !== 'Exempt' && type !== 'Limited', { exempt: forbidden(''), limited: forbidden('') }),
  when(
    ({ type }) => type === 'Limited',
    { limited: { limitResponse: unknownResponse } },
    {
      limited: {
        limitResponse: [
          { type: required() },
          when(({ type }) => type === 'Queue', { queuing: required() }, { queuing: forbidden('') }),
        ],
      },
    },
  ),
]);

const ZERO_SHARES = 'flowcontrol.k8s.io/v1beta3-preserve-zero-concurrency-shares';

/** Administrators may set the shares of the exempt level. */
function differsFromMandatory(
  spec: PriorityLevelConfigurationSpec,
  { metadata: { name } }: PriorityLevelConfiguration,
): boolean {
  const fixed = mandatoryLevels.find(({ metadata }) => metadata.name === name);
  return fixed !== undefined && !deepEqual(spec, { ...fixed.spec, ...(name === 'exempt' && { exempt: spec.exempt }) });
}

export const validatePriorityLevel = writeValidator<PriorityLevelConfiguration>(() => ({
  metadata: { annotations: forbiddenIf((all) => ZERO_SHARES in all, `annotation '${ZERO_SHARES}' is forbidden`) },
  spec: [
    {
      type: invalidIf(
        (type, _, { object }) => (object.metadata.name === 'exempt') !== (type === 'Exempt'),
        "must be 'Exempt' if and only if `name` is 'exempt'",
      ),
    },
    levelSpec,
    whenParent((_, { minor = baselineMinor }) => minor >= 37, unselectedParts),
    invalidIf(
      differsFromMandatory,
      (_, { metadata: { name } }) =>
        `spec of '${name}'${name === 'exempt' ? " except the 'spec.exempt' field" : ''} must equal the fixed value`,
      (spec) => goValue('PriorityLevelConfigurationSpec', spec),
    ),
  ],
  status,
}));

export const validatePriorityLevelStatusUpdate = validator<PriorityLevelConfiguration>(() => ({ status }));
