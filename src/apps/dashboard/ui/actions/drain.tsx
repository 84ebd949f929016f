import { useEffect, useState } from 'preact/hooks';
import { type Pod, pods } from '../../../../kube/api/core/v1.gen.ts';
import { evictionOf, planDrain } from '../../../../kube/api/helpers/drain.ts';
import { count } from '../../../../kube/dashboard-kit/model/format.ts';
import { FailureNotice, Loading, Notice } from '../../../../kube/dashboard-kit/ui/components/states.tsx';
import { api, resourcePath } from '../../../../kube/dashboard-kit/ui/data/cluster.ts';
import { failureOf } from '../../../../kube/dashboard-kit/ui/data/session.ts';
import { fieldIs, useObjects } from '../../../../kube/dashboard-kit/ui/data/use-watch.ts';
import { ConfirmDialog } from '../components/dialog.tsx';
import { type DialogProps, patchTarget, titleOf } from './target.ts';

const RETRY_MS = 2000;
const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
const nameOf = ({ metadata }: Pod) => `${metadata.namespace}/${metadata.name}`;

/** Evicts a pod and waits until it is gone. `report` gets what blocks it, such as a PodDisruptionBudget. */
async function evict(pod: Pod, report: (blocked: string) => void, signal: AbortSignal): Promise<void> {
  const { name, namespace = '', uid } = pod.metadata;
  const body = evictionOf(pod);
  for (let evicted = false; ; ) {
    try {
      if (!evicted) await api(resourcePath(pods, namespace, name, 'eviction'), { body, signal });
      evicted = true;
      report('');
      if ((await api<Pod>(resourcePath(pods, namespace, name), { signal })).metadata.uid !== uid) return;
    } catch (error) {
      const { code, message } = failureOf(error);
      if (code === 404 || code === 409) return report('');
      if (code !== 429) throw error;
      report(message);
    }
    await pause(evicted ? RETRY_MS / 4 : RETRY_MS);
  }
}

export function DrainDialog(props: DialogProps) {
  const { items, loaded, failure } = useObjects(pods, {
    fieldSelector: fieldIs('spec.nodeName', props.object.metadata.name),
  });
  const plan = planDrain(items);
  const [accepted, setAccepted] = useState(false);
  const [blocked, setBlocked] = useState<Readonly<Record<string, string>>>();
  const [closed] = useState(() => new AbortController());
  useEffect(() => () => closed.abort(), []);
  const losses = [
    plan.unmanaged.length > 0 && `No controller recreates ${plan.unmanaged.map(nameOf).join(', ')}.`,
    plan.withLocalData.length > 0 && `The emptyDir data of ${plan.withLocalData.map(nameOf).join(', ')} is lost.`,
  ].filter(Boolean);
  const action = async () => {
    await patchTarget(props, 'Cordon');
    setBlocked({});
    const report = (pod: Pod) => (message: string) => setBlocked((all) => ({ ...all, [nameOf(pod)]: message }));
    try {
      await Promise.all(plan.evict.map((pod) => evict(pod, report(pod), closed.signal)));
      return `${titleOf(props)} drained`;
    } catch (error) {
      if (closed.signal.aborted) return `Drain stopped. ${titleOf(props)} stays cordoned.`;
      throw error;
    }
  };
  return (
    <ConfirmDialog
      title={`Drain ${titleOf(props)}?`}
      confirm="Drain"
      danger
      disabled={!loaded || (losses.length > 0 && !accepted)}
      action={action}
      onClose={props.onClose}
    >
      <FailureNotice failure={failure} />
      {!loaded && !failure && <Loading lines={1} />}
      {loaded && (
        <p role="status">
          {blocked
            ? `Draining: ${count(plan.evict.length, 'pod')} left. Cancel stops evictions and leaves the node cordoned.`
            : `The node is cordoned, and ${count(plan.evict.length, 'pod')} evicted within the limits of PodDisruptionBudgets.`}
          {plan.stay.length > 0 && ` DaemonSet and static pods stay (${plan.stay.length}).`}
        </p>
      )}
      {!blocked && losses.length > 0 && (
        <Notice tone="warning">
          <p>{losses.join(' ')}</p>
          <label class="check">
            <input type="checkbox" checked={accepted} onChange={(event) => setAccepted(event.currentTarget.checked)} />
            Evict these pods too
          </label>
        </Notice>
      )}
      {Object.entries(blocked ?? {}).map(
        ([pod, message]) =>
          message && (
            <Notice key={pod} tone="warning" title={pod}>
              <p>{message}</p>
            </Notice>
          ),
      )}
    </ConfirmDialog>
  );
}
