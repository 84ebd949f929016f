import { type Pod, type PodStatus, pods } from '../../../kube/api/core/v1.gen.ts';
import { isResizeDeferred, isResizeEvaluation } from '../../../kube/api/helpers/deferred-resize.ts';
import { isPodTerminal } from '../../../kube/api/helpers/pod-status.ts';
import { ApiError, isConflict, isNotFound } from '../../../kube/api/machinery/errors.ts';
import type { Client } from '../../../kube/client/client.ts';
import { deepEqual } from '../../../kube/schema/json/equal.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import type { Logger } from '../../../lib/log.ts';
import { podUid } from '../container/pod.ts';
import { isStaticPod } from '../container/static-pod.ts';

/** The conditions that the kubelet owns. */
const OWN_CONDITIONS = new Set([
  'PodReadyToStartContainers',
  'Initialized',
  'Ready',
  'ContainersReady',
  'PodScheduled',
  'PodResizePending',
  'PodResizeInProgress',
  'AllContainersRestarting',
]);

interface Entry {
  /** The informer's latest copy; of a static pod, that of its mirror pod once there is one. */
  pod: Pod;
  status: PodStatus;
  /** The last status sent, and the pod that the API server had afterwards. */
  sent?: { readonly status: PodStatus; readonly result: Pod; readonly isRejected?: true };
  /** Whether the resize was deferred again after the scheduler had found room for it. */
  isDeferredAgain?: boolean;
  writing?: Promise<void>;
}

const INITIAL_RETRY_MS = 500;
const MAX_RETRY_MS = 2_000;
/** Paces repairs: the node lifecycle controller undoes each one until the node is Ready again. */
const REPAIR_DELAY = 500;

/** Keeps each pod's latest status, and writes it when it differs from the API server's copy. */
export class StatusManager {
  readonly #client: Client;
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #mirrorOf: (pod: Pod) => Pod | undefined;
  readonly #entries = new Map<string, Entry>();
  readonly #abort = new AbortController();

  constructor(client: Client, clock: Clock, log: Logger, mirrorOf: (pod: Pod) => Pod | undefined = () => undefined) {
    this.#mirrorOf = mirrorOf;
    this.#client = client;
    this.#clock = clock;
    this.#log = log;
  }

  stop(): void {
    this.#abort.abort();
  }

  /** The pod with its latest local status, plus other writers' conditions from the API server. */
  current(pod: Pod): Pod {
    const entry = this.#entries.get(podUid(pod));
    if (!entry) return isStaticPod(pod) ? withStatusOf(this.#mirrorOf(pod), pod) : pod;
    const own = entry.status.conditions ?? [];
    const others = pod.status?.conditions?.filter(
      (one) => !OWN_CONDITIONS.has(one.type) && !isResizeEvaluation(one) && !own.some((c) => c.type === one.type),
    );
    // A terminal phase is final, whoever set it.
    const { phase, reason, message } = endedElsewhere(pod, entry.status) ? pod.status : entry.status;
    const { resourceClaimStatuses, extendedResourceClaimStatus, extraNodeAllocatableResources } = pod.status;
    const claims = {
      ...(resourceClaimStatuses && { resourceClaimStatuses }),
      ...(extendedResourceClaimStatus && { extendedResourceClaimStatus }),
      ...(extraNodeAllocatableResources && { extraNodeAllocatableResources }),
    };
    return {
      ...pod,
      status: { ...entry.status, ...claims, phase, reason, message, conditions: [...own, ...(others ?? [])] },
    };
  }

  set(pod: Pod, status: PodStatus): void {
    const uid = podUid(pod);
    getOrCreate(this.#entries, uid, () => ({ pod, status })).status = status;
    this.observe(pod);
  }

  /** Takes the informer's copy of a pod, and writes the status again if it has been overwritten. */
  observe(pod: Pod): void {
    const uid = podUid(pod);
    const entry = this.#entries.get(uid);
    const stored = isStaticPod(pod) ? this.#mirrorOf(pod) : pod;
    if (!entry || !stored) return;
    // Resource versions go back when the store is restored from a backup.
    if (isNewer(entry.pod, stored) || podUid(stored) !== podUid(entry.pod)) entry.sent = undefined;
    entry.pod = stored;
    if (entry.writing || !needsWrite(entry) || this.#abort.signal.aborted) return;
    entry.writing = this.#write(uid, entry).finally(() => {
      entry.writing = undefined;
      this.observe(isStaticPod(pod) ? pod : entry.pod);
    });
  }

  /** Makes the scheduler evaluate a resize again, if it has done so before. */
  deferredAgain(uid: string): void {
    const entry = this.#entries.get(uid);
    if (!entry || !latest(entry).status.conditions?.some(isResizeEvaluation)) return;
    entry.isDeferredAgain = true;
    this.observe(entry.pod);
  }

  /** Resolves when the latest status has been written or abandoned. */
  async flush(uid: string): Promise<void> {
    await this.#entries.get(uid)?.writing;
  }

  /** Deletes the pod from the API server after its final status. Call only when nothing of it is left on the node. */
  async deletePod(pod: Pod): Promise<void> {
    const { namespace = '', name, uid = '' } = pod.metadata;
    await this.flush(uid);
    try {
      await this.#client.resource(pods).delete(namespace, name, { gracePeriodSeconds: 0, preconditions: { uid } });
    } catch (error) {
      if (!isNotFound(error) && !isConflict(error)) throw error;
    }
  }

  forget(uid: string): void {
    this.#entries.delete(uid);
  }

  async #write(uid: string, entry: Entry): Promise<void> {
    const { signal } = this.#abort;
    const { namespace = '', name } = entry.pod.metadata;
    const about = { pod: `${namespace}/${name}` };
    if (same(entry.status, entry.sent?.status)) await this.#clock.sleep(REPAIR_DELAY, signal);
    for (let retry = INITIAL_RETRY_MS; this.#entries.get(uid) === entry && needsWrite(entry) && !signal.aborted; ) {
      const { status } = entry;
      const known = latest(entry);
      try {
        const patch = {
          type: 'strategic',
          body: {
            metadata: { uid: podUid(known) },
            status: patchBody(status, known.status, hasStaleEvaluation(entry)),
          },
        } as const;
        const result = await this.#client.resource(pods).patch(namespace, name, patch, { subresource: 'status' });
        entry.sent = { status, result };
        entry.isDeferredAgain &&= result.status.conditions?.some(isResizeEvaluation);
        if (same(entry.status, status)) return;
      } catch (error) {
        const isGone = isNotFound(error) || (isConflict(error) && /uid/i.test(error.message));
        const isInvalid = error instanceof ApiError && (error.code === 422 || error.code === 400);
        if (isInvalid) this.#log.error({ ...about, err: error }, 'the API server rejected a pod status');
        if (isGone || isInvalid) {
          entry.sent = { status, result: known, isRejected: true };
          return;
        }
        if (retry === INITIAL_RETRY_MS)
          this.#log.warn({ ...about, err: error }, 'cannot update a pod status, retrying');
        await this.#clock.sleep(retry, signal);
        retry = Math.min(2 * retry, MAX_RETRY_MS);
      }
    }
  }
}

/** A new agent continues a static pod's status, so that the pod stays Ready. One that had ended gets another try. */
const withStatusOf = (mirror: Pod | undefined, pod: Pod): Pod =>
  mirror && !isPodTerminal(mirror) ? { ...pod, status: mirror.status } : pod;

const isNewer = (a: Pod, b: Pod): boolean => Number(a.metadata.resourceVersion) > Number(b.metadata.resourceVersion);

/** The informer may lag behind our own last write. */
const latest = ({ pod, sent }: Entry): Pod => (sent && !isNewer(pod, sent.result) ? sent.result : pod);

const endedElsewhere = (pod: Pod, status: PodStatus): boolean =>
  isPodTerminal(pod) && !isPodTerminal({ ...pod, status });

const hasStaleEvaluation = (entry: Entry): boolean =>
  !!latest(entry).status.conditions?.some(isResizeEvaluation) &&
  (entry.isDeferredAgain || !isResizeDeferred(entry.status));

function needsWrite(entry: Entry): boolean {
  const { sent, status } = entry;
  const pod = latest(entry);
  if (endedElsewhere(pod, status)) return false;
  if (!sent?.isRejected && hasStaleEvaluation(entry)) return true;
  // The server normalizes what it stores, so an untouched status is compared with what was sent.
  if (sent && deepEqual(pod.status, sent.result.status)) return !same(status, sent.status);
  const isOwn = (type: string) => OWN_CONDITIONS.has(type) || status.conditions?.some((c) => c.type === type);
  return !same(status, { ...pod.status, conditions: pod.status.conditions?.filter((c) => isOwn(c.type)) });
}

/**
 * A strategic merge patch of all kubelet-owned fields. It sets absent fields to null and deletes obsolete conditions.
 */
function patchBody(status: PodStatus, before: PodStatus | undefined, dropsEvaluation: boolean): object {
  const gone = (before?.conditions ?? []).filter(
    (one) =>
      (OWN_CONDITIONS.has(one.type) || (dropsEvaluation && isResizeEvaluation(one))) &&
      !status.conditions?.some((c) => c.type === one.type),
  );
  return {
    ...status,
    reason: status.reason ?? null,
    message: status.message ?? null,
    conditions: [
      ...gone.map(({ type }) => ({ type, $patch: 'delete' })),
      ...(status.conditions ?? []).map((c) => ({ ...c, reason: c.reason ?? null, message: c.message ?? null })),
    ],
    // Without "replace", the merge by IP would keep the addresses of an earlier sandbox.
    podIPs: status.podIPs ? [...status.podIPs, { $patch: 'replace' }] : null,
    podIP: status.podIP ?? null,
    ...(status.hostIPs && { hostIPs: [...status.hostIPs, { $patch: 'replace' }] }),
    allocatedResources: withoutOthers(status.allocatedResources, before?.allocatedResources),
    ...(status.resources && {
      resources: {
        ...status.resources,
        limits: withoutOthers(status.resources.limits, before?.resources?.limits),
        requests: withoutOthers(status.resources.requests, before?.resources?.requests),
      },
    }),
  };
}

type List = Readonly<Record<string, string>>;

/** A patch of a resource list that sets removed entries to null. */
function withoutOthers(
  now: List | undefined,
  before: List | undefined,
): Readonly<Record<string, string | null>> | null {
  if (!now) return null;
  const gone = Object.keys(before ?? {}).filter((name) => !Object.hasOwn(now, name));
  return { ...now, ...Object.fromEntries(gone.map((name) => [name, null])) };
}

function same(a: PodStatus, b: PodStatus | undefined): boolean {
  if (!b || a.reason !== b.reason || a.message !== b.message || a.podIP !== b.podIP) return false;
  const sorted = (status: PodStatus) =>
    [...(status.conditions ?? [])]
      .sort((x, y) => (x.type < y.type ? -1 : 1))
      .map(({ lastProbeTime: _, ...condition }) => condition);
  return (Object.keys(a) as (keyof PodStatus)[]).every((key) =>
    key === 'conditions' ? deepEqual(sorted(a), sorted(b)) : deepEqual(a[key], b[key]),
  );
}
