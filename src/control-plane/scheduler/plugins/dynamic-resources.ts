import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import { isForExtendedResources, isReservedForPod } from '../../../kube/api/helpers/resource-claims.ts';
import type { AllocationResult, DeviceClass, ResourceClaim } from '../../../kube/api/resource/v1.gen.ts';
import { keyOf } from '../../../kube/client/store.ts';
import { timeSlices } from '../../../lib/async/time-slices.ts';
import { newUid } from '../../../lib/uid.ts';
import { DeviceAllocator, SELECTORS_TIMED_OUT, TIMED_OUT } from '../dynamic-resources/allocator.ts';
import { Attempt } from '../dynamic-resources/attempt.ts';
import {
  deallocateClaim,
  deleteClaim,
  unreserveClaim,
  writeExtraResources,
} from '../dynamic-resources/claim-writes.ts';
import { delegate, type ResourceClasses } from '../dynamic-resources/extended-resources.ts';
import { bindClaims } from '../dynamic-resources/pre-bind.ts';
import { AllocationError } from '../dynamic-resources/selectors.ts';
import { stepLimit, timeLimit } from '../dynamic-resources/time-limit.ts';
import type { Status, TransientStatus } from '../framework/status.ts';
import { type AnyPlugin, type Handle, normalizeByMaximum } from '../framework/types.ts';
import type { CycleState } from '../model/cycle-state.ts';
import type { PodInfo } from '../model/pod-info.ts';
import { deviceResourceRefusal, sharingProblem, withDeviceResources } from './device-resource-fit.ts';

const plugin = 'DynamicResources';
/** The key of the pod with the resources that its devices take from the chosen node. */
const PLACED = `${plugin}/placed`;
/** Alternatives that a request may have: the API's FirstAvailableDeviceRequestMaxSize. */
const MAX_ALTERNATIVES = 8;

const refuse = (reason: string): Status => ({ code: 'UnschedulableAndUnresolvable', plugin, reasons: [reason] });

const REMEDY = `filterTimeout of the ${plugin} plugin sets the limit`;
const timeouts = new Map<string, TransientStatus>([
  [TIMED_OUT, { ...refuse(`${TIMED_OUT} (${REMEDY})`), isTransient: true }],
  [SELECTORS_TIMED_OUT, { ...refuse(SELECTORS_TIMED_OUT), isTransient: true }],
]);

const events: AnyPlugin['events'] = [
  'Node/Add',
  'Node/UpdateLabel',
  'Node/UpdateAllocatable',
  'Node/UpdateDeclaredFeature',
  'ResourceClaim/Add',
  'ResourceClaim/Update',
  'ResourceSlice/Add',
  'ResourceSlice/Update',
  'DeviceClass/Add',
  'DeviceClass/Update',
];

const noClasses: ResourceClasses = new Map();

export interface DynamicResourcesArgs {
  /** Timeout of a pod's device search; 0 means none. */
  readonly filterTimeoutMs: number;
  /** How long drivers may take to make devices ready. */
  readonly bindingTimeoutMs: number;
}

/**
 * Allocates and reserves devices for a pod's claims.
 * https://kubernetes.io/docs/concepts/scheduling-eviction/dynamic-resource-allocation/
 */
export function dynamicResources(
  {
    client,
    clock,
    devices,
    recorder,
    log,
    minor,
    cache,
  }: Pick<Handle, 'client' | 'clock' | 'devices' | 'recorder' | 'log' | 'minor' | 'cache'>,
  { filterTimeoutMs, bindingTimeoutMs }: DynamicResourcesArgs,
): AnyPlugin {
  const timeoutMs = filterTimeoutMs || Number.POSITIVE_INFINITY;

  const attemptOf = (state: CycleState) => state.read<Attempt>(plugin);

  const inBackground = (pod: Pod, work: Promise<unknown>) =>
    void work.catch((error: unknown) =>
      log.warn({ err: error, pod: keyOf(pod) }, 'failed to deallocate a ResourceClaim'),
    );

  return {
    name: plugin,
    events,
    preEnqueue(pod) {
      if (!pod.spec.resourceClaims?.length) return undefined;
      const claims = devices.claimsOf(pod);
      return typeof claims === 'string' ? refuse(claims) : undefined;
    },
    preFilter(state, info) {
      const { pod } = info;
      if (!pod.spec.resourceClaims?.length && !info.requests.scalar) return 'Skip';
      const own = devices.claimsOf(pod);
      if (typeof own === 'string') return refuse(own);
      const extended = extendedOf(info, devices);
      if (own.length === 0 && extended.size === 0) return 'Skip';
      const problem = claimProblem(own, devices) ?? sharingProblem(pod, own, devices.pools);
      if (problem) return refuse(problem);
      const allocator = new DeviceAllocator({
        pools: devices.pools,
        allocated: devices.allocated,
        classes: (name) => devices.classNamed(name),
        limit: timeSlices.isUntimed ? stepLimit(timeoutMs) : timeLimit(timeoutMs, () => performance.now()),
        newShareId: newUid,
      });
      if (extended.size > 0)
        delegate(state, { resources: extended, countDevices: (node, of) => allocator.count(node, of) });
      const attempt = new Attempt({
        pod,
        claims: own,
        extended,
        leftover: extended.size > 0 ? devices.extendedClaimOf(pod) : undefined,
        allocator,
        overdue: clock.now() - bindingTimeoutMs,
      });
      state.write(plugin, attempt);
      return undefined;
    },
    filter(state, info, node) {
      try {
        const attempt = attemptOf(state);
        const reason = attempt?.allocateOn(node);
        if (!attempt) return undefined;
        if (reason === undefined) {
          const placed = withDeviceResources(info, attempt, devices.pools, node.name);
          const refusal = placed && deviceResourceRefusal(placed, node);
          return typeof refusal === 'string' ? refuse(refusal) : refusal;
        }
        if (timeouts.has(reason)) attempt.timeouts++;
        return timeouts.get(reason) ?? refuse(reason);
      } catch (error) {
        throw error instanceof AllocationError
          ? new Error(`running "${plugin}" filter plugin: ${error.message}`)
          : error;
      }
    },
    postFilter({ pod }, { state, refusedBy }) {
      const attempt = attemptOf(state);
      // If another plugin rejected the pod first, kube-scheduler finds no cycle state, reports "not found" and stops.
      if (refusedBy !== undefined && refusedBy !== plugin) return { message: 'not found', isFinal: true };
      if (!attempt) return { message: minor >= 37 ? '' : 'no new claims to deallocate' };
      const isIdle = ({ status: { reservedFor = [] } }: ResourceClaim) =>
        reservedFor.every(({ uid }) => uid === pod.metadata.uid);
      const idle = [...attempt.unavailable].find(isIdle);
      if (idle) {
        inBackground(pod, deallocateClaim(client, idle));
        return { message: 'deallocation of ResourceClaim completed' };
      }
      if (!attempt.leftover) return { message: minor >= 37 ? '' : 'still not schedulable' };
      inBackground(pod, deleteClaim(client, attempt.leftover));
      return { message: 'deletion of ResourceClaim completed' };
    },
    preScore(state) {
      const hasChoice = attemptOf(state)?.claims.some(({ spec }) =>
        spec.devices.requests?.some(({ firstAvailable }) => firstAvailable),
      );
      return hasChoice ? undefined : 'Skip';
    },
    /** Prefers nodes that satisfy earlier subrequests. */
    score(state, _pod, nodes, scores) {
      const attempt = attemptOf(state);
      for (const [i, { name }] of nodes.entries()) {
        const allocations = attempt?.allocationsOn(name);
        scores[i] = (attempt?.claims ?? []).reduce(
          (sum, claim) => sum + preference(claim, allocations?.get(claim) ?? claim.status.allocation),
          0,
        );
      }
    },
    normalize: (scores) => normalizeByMaximum(scores, false),
    reserve(state, info, { name }) {
      const { pod } = info;
      const attempt = attemptOf(state);
      const placed = attempt && withDeviceResources(info, attempt, devices.pools, name);
      if (placed) {
        state.write(PLACED, placed.pod);
        cache.forget(pod);
        cache.assume(placed, name);
      }
      if (attempt?.timeouts) {
        const message = `${attempt.timeouts} node(s) were left out: ${TIMED_OUT} (${REMEDY})`;
        recorder.event(pod, 'Warning', 'DeviceSearchTimedOut', message, { action: 'Scheduling' });
      }
      for (const [claim, allocation] of attempt?.allocationsOn(name) ?? []) devices.reserve(claim, allocation);
    },
    unreserve(state, { pod }, { name }) {
      const attempt = attemptOf(state);
      for (const claim of attempt?.allocationsOn(name).keys() ?? []) devices.release(claim);
      for (const claim of attempt?.claims ?? []) {
        if (isForExtendedResources(claim)) inBackground(pod, deleteClaim(client, claim));
        else if (isReservedForPod(claim, pod)) inBackground(pod, unreserveClaim(client, claim, pod));
      }
    },
    async preBind(state, { pod }, { name }, signal) {
      const attempt = attemptOf(state);
      if (attempt) await bindClaims({ client, clock, devices, recorder, bindingTimeoutMs }, attempt, pod, name, signal);
      // Last, when the nomination has been written: the retry after a conflict with it would charge a quota twice.
      const extra = state.read<Pod>(PLACED)?.status.extraNodeAllocatableResources;
      if (extra ?? pod.status.extraNodeAllocatableResources) await writeExtraResources(client, pod, extra);
    },
  };
}

/** The pod's extended resources that a DeviceClass provides. */
function extendedOf({ requests }: PodInfo, devices: Handle['devices']): ResourceClasses {
  if (!requests.scalar) return noClasses;
  const found = new Map<string, DeviceClass>();
  for (const [name, amount] of requests.scalar) {
    const own = amount > 0 ? devices.classFor(name) : undefined;
    if (own) found.set(name, own);
  }
  return found;
}

/** Why one of the claims cannot be allocated now. */
function claimProblem(claims: readonly ResourceClaim[], devices: Handle['devices']): string | undefined {
  for (const claim of claims) {
    if (claim.status.allocation) continue;
    if (devices.isReserved(claim)) return `resource claim ${keyOf(claim)} is in the process of being allocated`;
    const missing = missingClass(claim, (name) => devices.classNamed(name) !== undefined);
    if (missing) return missing;
  }
  return undefined;
}

function missingClass({ spec }: ResourceClaim, isThere: (name: string) => boolean): string | undefined {
  for (const { name, exactly, firstAvailable = [] } of spec.devices.requests ?? []) {
    const requests = exactly
      ? [{ ...exactly, name }]
      : firstAvailable.map((own) => ({ ...own, name: `${name}/${own.name}` }));
    const missing = requests.find(({ deviceClassName }) => !isThere(deviceClassName));
    if (missing) return `request ${missing.name}: device class ${missing.deviceClassName} does not exist`;
  }
  return undefined;
}

/** Higher for each request that got an earlier subrequest. */
function preference({ spec }: ResourceClaim, allocation: AllocationResult | undefined): number {
  const got = new Set(allocation?.devices.results?.map(({ request }) => request));
  let sum = 0;
  for (const { name, firstAvailable = [] } of spec.devices.requests ?? []) {
    const at = firstAvailable.findIndex((alternative) => got.has(`${name}/${alternative.name}`));
    if (at >= 0) sum += MAX_ALTERNATIVES - at;
  }
  return sum;
}
