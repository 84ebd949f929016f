import { CircleCheck } from 'lucide-preact';
import { events } from '../../../api/core/v1.gen.ts';
import { count, formatBytes, formatCores } from '../../model/format.ts';
import type { Tone } from '../../model/table.ts';
import { totalsOf } from '../../model/totals.ts';
import { UsagePanel } from '../charts/usage-panel.tsx';
import { useLiveUsage } from '../charts/use-usage.ts';
import { EventList } from '../components/events.tsx';
import { Findings } from '../components/findings.tsx';
import { Badge, Card, PageHeader } from '../components/layout.tsx';
import { Empty, FailureState, Loading, Notice } from '../components/states.tsx';
import { info, namespace } from '../data/cluster.ts';
import { pageHref } from '../data/location.ts';
import { useHealth } from '../data/use-topology.ts';
import { useObjects } from '../data/use-watch.ts';

export function OverviewPage() {
  const scope = namespace.value;
  const { topology, settled, findings, failures } = useHealth(scope);
  const warnings = useObjects(events, { namespace: scope, fieldSelector: 'type=Warning' });
  const target = scope
    ? ({ kind: 'namespace', namespace: scope, name: scope } as const)
    : ({ kind: 'cluster', namespace: '', name: 'cluster' } as const);
  const used = useLiveUsage(target).value?.at(-1);
  const { nodes, pods, workloads, requests, allocatable } = totalsOf(topology);
  const denied = failures.get('Pod');
  const tone = findings.some(({ severity }) => severity === 'error')
    ? 'error'
    : findings.length > 0
      ? 'warning'
      : 'good';
  const unread = [...failures.keys()];
  return (
    <>
      <PageHeader
        title="Overview"
        beside={
          settled &&
          !denied && <Badge tone={tone}>{findings.length > 0 ? count(findings.length, 'problem') : 'Healthy'}</Badge>
        }
        subtitle={`${info.value?.isSkiff ? 'Skiff, ' : ''}Kubernetes ${info.value?.version} at ${info.value?.server}`}
      />
      {denied ? (
        <div class="card">
          <FailureState failure={denied}>
            <p>Select a namespace that you have access to.</p>
          </FailureState>
        </div>
      ) : (
        <>
          <div class="tiles" aria-busy={!settled}>
            {!failures.has('Node') && (
              <Ratio title="Nodes" href={pageHref(['r', 'nodes'])} {...nodes} settled={settled} />
            )}
            <Ratio title="Workloads" href={pageHref(['map'])} {...workloads} settled={settled} />
            <Ratio title="Pods" href={pageHref(['r', 'pods'])} {...pods} settled={settled} />
            <Capacity
              title="CPU"
              format={formatCores}
              used={used?.cpu}
              requested={requests.cpu}
              allocatable={allocatable.cpu}
            />
            <Capacity
              title="Memory"
              format={formatBytes}
              used={used?.memory}
              requested={requests.memory}
              allocatable={allocatable.memory}
            />
          </div>
          {unread.length > 0 && (
            <Notice tone="neutral">Left out, because you cannot list them: {unread.join(', ')}.</Notice>
          )}
          <div class="columns">
            <Card title="Problems" flush actions={<a href={pageHref(['layers'])}>By layer</a>}>
              {!settled ? (
                <Loading />
              ) : findings.length > 0 ? (
                <Findings findings={findings} />
              ) : (
                <Empty title="No problems" icon={CircleCheck} tone="good">
                  <p>No node, workload, volume claim or route reports a fault.</p>
                </Empty>
              )}
            </Card>
            <Card title="Recent warnings" flush actions={<a href={pageHref(['r', 'events'])}>All events</a>}>
              <EventList
                events={warnings}
                limit={Math.min(8, Math.max(3, findings.length))}
                withObjects
                none="No recent Warning events."
              />
            </Card>
          </div>
          <UsagePanel target={target} optional />
        </>
      )}
    </>
  );
}

const Bar = ({ share, class: name }: { readonly share: number; readonly class: Tone | 'used' | 'requested' }) => (
  <span class={name} style={{ width: `${Math.min(100, 100 * share) || 0}%` }} />
);

function Ratio({
  title,
  href,
  ready,
  total,
  settled,
}: {
  readonly title: string;
  readonly href: string;
  readonly ready: number;
  readonly total: number;
  readonly settled: boolean;
}) {
  return (
    <a class="card tile" href={href}>
      <span class="muted">{title}</span>
      <span>
        <b>{settled ? ready.toLocaleString('en') : '–'}</b>{' '}
        {settled && <span class="muted">of {total.toLocaleString('en')} ready</span>}
      </span>
      <span class="meter">
        <Bar class="warning" share={settled && total > ready ? 1 : 0} />
        <Bar class="good" share={settled ? ready / total : 0} />
      </span>
      <small>
        {!settled
          ? 'Loading'
          : total > ready
            ? `${(total - ready).toLocaleString('en')} not ready`
            : total > 0
              ? 'All ready'
              : 'None yet'}
      </small>
    </a>
  );
}

interface CapacityProps {
  readonly title: string;
  readonly format: (amount: number) => string;
  readonly used: number | undefined;
  readonly requested: number;
  /** 0 if the user cannot list nodes. */
  readonly allocatable: number;
}

function Capacity({ title, format, used, requested, allocatable }: CapacityProps) {
  const whole = allocatable || Math.max(requested, used ?? 0);
  const percent = allocatable ? ` (${Math.round((100 * requested) / allocatable)}%)` : '';
  return (
    <div class="card tile">
      <span class="muted">{title}</span>
      <span>
        <b>{used === undefined ? '–' : format(used)}</b>{' '}
        <span class="muted">{allocatable ? `of ${format(allocatable)}` : 'used'}</span>
      </span>
      <span class="meter">
        <Bar class="requested" share={requested / whole} />
        <Bar class="used" share={(used ?? 0) / whole} />
      </span>
      <small>
        {format(requested)} requested{percent}
      </small>
    </div>
  );
}
