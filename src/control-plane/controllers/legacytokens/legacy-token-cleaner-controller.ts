import { pods, type Secret, secrets, serviceaccounts } from '../../../kube/api/core/v1.gen.ts';
import { invalidSinceLabel, lastUsedLabel } from '../../../kube/api/helpers/legacy-tokens.ts';
import { visitReferences } from '../../../kube/api/helpers/pod-references.ts';
import { isConflict, isNotFound } from '../../../kube/api/machinery/errors.ts';
import { timeToMs } from '../../../kube/schema/scalars/time.ts';
import type { ControllerContext, ControllerHandle } from '../shared/context.ts';
import { startReconciler } from '../shared/start.ts';
import { tokenSecrets } from '../shared/token-secrets.ts';
import { dayOf, parseDay, trackedSince, trackingMap } from './legacy-token-tracking-controller.ts';

const DAY = 86_400_000;
/** As --legacy-service-account-token-clean-up-period. */
const UNUSED_MS = 365 * DAY;

/**
 * Cleans up auto-generated legacy service account token Secrets: marks them invalid after a year without use, and
 * deletes them a year later.
 * https://kubernetes.io/docs/reference/access-authn-authz/service-accounts-admin/#auto-generated-legacy-serviceaccount-token-clean-up
 */
export function startLegacyTokenCleanerController(context: ControllerContext, unusedMs = UNUSED_MS): ControllerHandle {
  const { client, clock, informers } = context;
  const tokens = tokenSecrets(informers);
  const accounts = informers.informer(serviceaccounts);
  const allPods = informers.informer(pods);
  const tracking = trackingMap(context);

  /** An auto-generated Secret is listed in its ServiceAccount; a manually created one is not. */
  function isGenerated({ metadata }: Secret): boolean {
    const { 'kubernetes.io/service-account.name': name = '', 'kubernetes.io/service-account.uid': uid } =
      metadata.annotations ?? {};
    const account = accounts.store.get(metadata.namespace ?? '', name);
    if (!account || (uid && uid !== account.metadata.uid)) return false;
    return account.secrets?.some((secret) => secret.name === metadata.name) ?? false;
  }

  function isMounted({ metadata }: Secret): boolean {
    let found = false;
    for (const pod of allPods.store.list(metadata.namespace)) {
      visitReferences(pod, (resource, name) => {
        found ||= resource === 'secrets' && name === metadata.name;
      });
    }
    return found;
  }

  async function invalidate({ metadata: { namespace = '', name, uid } }: Secret, now: number): Promise<void> {
    const body = { metadata: { uid, labels: { [invalidSinceLabel]: dayOf(now) } } };
    await client.resource(secrets).patch(namespace, name, { type: 'merge', body });
  }

  async function remove({ metadata: { namespace = '', name, uid, resourceVersion } }: Secret): Promise<void> {
    await client.resource(secrets).delete(namespace, name, { preconditions: { uid, resourceVersion } });
  }

  return startReconciler(context, {
    name: 'legacy-service-account-token-cleaner',
    workers: 1,
    waitFor: [tokens, accounts, allPods, tracking.informer],
    observe: (queue) => {
      queue.add('all');
      return [];
    },
    async reconcile(key, queue) {
      queue.addAfter(key, DAY);
      const now = clock.now();
      const since = trackedSince(tracking.current());
      if (since === undefined || now < since + unusedMs) return;
      for (const secret of tokens.store.list()) {
        const step = nextStep(secret, now, unusedMs);
        if (step === 'keep' || !isGenerated(secret) || isMounted(secret)) continue;
        try {
          await (step === 'delete' ? remove(secret) : invalidate(secret, now));
        } catch (error) {
          // The Secret was used or changed meanwhile. The next daily run checks it again.
          if (!isNotFound(error) && !isConflict(error)) throw error;
        }
      }
    },
  });
}

/** Decides from the Secret alone. Times are in milliseconds. */
export function nextStep(
  { type, metadata }: Secret,
  now: number,
  unusedMs = UNUSED_MS,
): 'keep' | 'invalidate' | 'delete' {
  const { labels = {}, creationTimestamp, deletionTimestamp } = metadata;
  const isLongAgo = (day: number) => dayOf(day) < dayOf(now - unusedMs);
  if (type !== 'kubernetes.io/service-account-token' || deletionTimestamp) return 'keep';
  if (timeToMs(creationTimestamp) >= now - unusedMs) return 'keep';
  const lastUsed = parseDay(labels[lastUsedLabel]);
  if (labels[lastUsedLabel] !== undefined && (lastUsed === undefined || !isLongAgo(lastUsed))) return 'keep';
  const invalidSince = parseDay(labels[invalidSinceLabel]);
  if (invalidSince === undefined) return 'invalidate';
  return isLongAgo(invalidSince) ? 'delete' : 'keep';
}
