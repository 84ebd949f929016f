import { fieldErrors } from '../../schema/errors/field-error.ts';
import { compareQuantities, quantityMilliValue, quantityValue } from '../../schema/scalars/quantity.ts';
import type { ResourceClaim, ResourceRequirements } from '../core/v1.gen.ts';
import { quantityOf } from '../helpers/pod-resources.ts';
import { qualifiedNameProblems } from '../machinery/names.ts';
import {
  forbiddenIf,
  invalidIf,
  missing,
  missingIf,
  report,
  satisfies,
  unsupported,
  withDetail,
} from './constraints.ts';
import { dnsLabel, nonNegativeQuantity, qualifiedName } from './formats.ts';
import {
  at,
  custom,
  define,
  derived,
  each,
  eachEntry,
  firstError,
  optional,
  type Rule,
  rules,
  when,
  withContext,
} from './rules.ts';

const containerResources = ['cpu', 'memory', 'ephemeral-storage'];
const integerResources = [
  'pods',
  'resourcequotas',
  'services',
  'replicationcontrollers',
  'secrets',
  'configmaps',
  'persistentvolumeclaims',
  'services.nodeports',
  'services.loadbalancers',
];
const standard: ReadonlySet<string> = new Set([
  ...containerResources,
  ...['cpu', 'memory', 'ephemeral-storage'].flatMap((name) => [`requests.${name}`, `limits.${name}`]),
  ...integerResources,
  'storage',
  'requests.storage',
]);
const quotaResources: ReadonlySet<string> = new Set([...standard].filter((name) => name !== 'storage'));

export const isHugePages = (name: string): boolean => name.startsWith('hugepages-');
export const isNative = (name: string): boolean => !name.includes('/') || name.includes('kubernetes.io/');
const isStandard = (name: string): boolean => standard.has(name) || isHugePages(name);
/** Whether a request may be lower than its limit. */
export const mayOvercommit = (name: string): boolean => isNative(name) && !isHugePages(name);

export function isExtended(name: string): boolean {
  if (isNative(name) || name.startsWith('requests.')) return false;
  return qualifiedNameProblems(`requests.${name}`).length === 0;
}

export const isStandardQuota = (name: string): boolean =>
  quotaResources.has(name) || /^(requests\.)?hugepages-/.test(name);

const isCompute = (name: string): boolean => name === 'cpu' || name === 'memory';
const isBare = (name: string): boolean => !name.includes('/');

export const resourceName = define<string>(() =>
  firstError(
    qualifiedName,
    invalidIf((name) => isBare(name) && !isStandard(name), 'must be a standard resource type or fully qualified'),
  ),
);

export const containerResourceName = define<string>(() =>
  when(
    (name) => !containerResources.includes(name),
    [
      resourceName,
      invalidIf((name) => isBare(name) && !isHugePages(name), 'must be a standard resource for containers'),
      invalidIf((name) => !isNative(name) && !isExtended(name), "doesn't follow extended resource name standard"),
    ],
  ),
);

export const podResourceName = define<string>(() =>
  firstError(
    resourceName,
    when((name) => !isCompute(name) && !isHugePages(name), unsupported(['cpu', 'hugepages-', 'memory'])),
  ),
);

export const quotaResourceName = define<string>(() => [
  resourceName,
  invalidIf((name) => isBare(name) && !isStandardQuota(name), 'must be a standard resource for quota'),
]);

/** Validates a resource quantity. The rule's parent is the resource name. */
export const resourceAmount = define<string, unknown, string>(() => [
  nonNegativeQuantity,
  invalidIf(
    (amount, name) =>
      (integerResources.includes(name) || isExtended(name)) && quantityMilliValue(amount) % 1000n !== 0n,
    'must be an integer',
  ),
]);

/** Huge pages are allocated whole. */
function isWholePages(name: string, amount: string): boolean {
  try {
    const page = name.slice('hugepages-'.length);
    const bytes = quantityValue(page);
    return bytes > 0n && quantityMilliValue(page) % 1000n === 0n && quantityValue(amount) % bytes === 0n;
  } catch {
    return false;
  }
}

const wholePages = define<string, unknown, string>(() =>
  invalidIf(
    (amount, name) => isHugePages(name) && !isWholePages(name, amount),
    (amount, name) => `${amount} is not positive integer multiple of ${name}`,
  ),
);

type Amounts = Readonly<Record<string, string>>;

/** Validates a request against its limit. The rule's parent is the resource name, and its context the limits. */
const withinLimit = define<string, Amounts, string>(() =>
  when(
    (amount, name, limits) => amount !== quantityOf(limits, name),
    when(
      (_, name, limits) => quantityOf(limits, name),
      at(
        '..',
        satisfies((amount, name, limits) => {
          const order = compareQuantities(amount, limits[name] ?? amount);
          if (order === 0 || (order < 0 && mayOvercommit(name))) return undefined;
          return `must be ${mayOvercommit(name) ? 'less than or equal' : 'equal'} to ${name} limit of ${limits[name]}`;
        }),
      ),
      at(
        '../../limits',
        missingIf((_, name) => !mayOvercommit(name), 'Limit must be set for non overcommitable resources'),
      ),
    ),
  ),
);

const noLimits: Amounts = {};
const limitsOf = (_: unknown, { limits }: ResourceRequirements): Amounts => limits ?? noLimits;

function lists({ limits, requests }: ResourceRequirements, is: (name: string) => boolean): boolean {
  for (const name in limits) if (is(name)) return true;
  for (const name in requests) if (is(name)) return true;
  return false;
}

/** The limits and requests of a container or a pod. */
export function resourceLists(name: Rule<string>): Rule<ResourceRequirements> {
  return rules(
    {
      limits: eachEntry(name, [resourceAmount, wholePages]),
      requests: withContext(limitsOf, eachEntry(name, [resourceAmount, withinLimit, wholePages])),
    },
    forbiddenIf(
      (resources) => lists(resources, isHugePages) && !lists(resources, isCompute),
      'HugePages require cpu or memory',
    ),
  );
}

/** Kubernetes reports errors in an overhead under `limits`. */
export const overhead = define<Amounts>(() =>
  derived((limits): ResourceRequirements => ({ limits }), resourceLists(containerResourceName)),
);

export interface ClaimScope {
  /** The names in `spec.resourceClaims`. */
  readonly claims: ReadonlySet<string>;
}

/** A container references either a whole claim or individual requests of it, not both. */
const usedOnce = custom<ResourceClaim, { readonly used: Map<string, Set<string>> }>(
  ({ name, request = '' }, _, { used }, cursor) => {
    const requests = used.get(name) ?? new Set();
    const overlaps = requests.has('') || (request === '' && requests.size > 0);
    if (overlaps || requests.has(request)) {
      cursor.errors.push(fieldErrors.duplicate(cursor.path, overlaps ? name : `${name}/${request}`));
    }
    used.set(name, requests.add(request));
  },
);

const declared = define<ResourceClaim, ClaimScope>(() =>
  when(
    ({ name }, _, { claims }) => !claims.has(name),
    report((path, { name }, _, { claims }) => {
      const names = claims.size > 0 ? `: ${[...claims].sort().join(', ')}` : ' which is empty';
      return withDetail(
        fieldErrors.notFound(path, name),
        `must be one of the names in pod.spec.resourceClaims${names}`,
      );
    }),
  ),
);

export const claimReferences = define<readonly ResourceClaim[], ClaimScope>(() =>
  withContext(
    (_list: unknown, _: unknown, { claims }: ClaimScope) => ({ claims, used: new Map<string, Set<string>>() }),
    each(when(({ name }) => name, [{ request: optional(dnsLabel) }, usedOnce, declared], missing())),
  ),
);
