import { cronjobs } from '../../../../kube/api/batch/v1.gen.ts';
import { type Container, type ContainerStatus, type PodSpec, pods } from '../../../../kube/api/core/v1.gen.ts';
import { isKind } from '../../../../kube/api/machinery/object-ref.ts';
import type { KubeObject } from '../../../../kube/api/machinery/resource.ts';
import { podStatusText } from '../../../../kube/dashboard-kit/model/digest.ts';
import { toneOf } from '../../../../kube/dashboard-kit/model/table.ts';
import { Copyable } from '../../../../kube/dashboard-kit/ui/components/copy-button.tsx';
import { Card, SimpleTable } from '../../../../kube/dashboard-kit/ui/components/layout.tsx';
import { isWorkload } from './selectors.ts';

function podSpecOf(object: KubeObject): PodSpec | undefined {
  if (isKind(object, pods)) return object.spec;
  if (isKind(object, cronjobs)) return object.spec.jobTemplate.spec?.template.spec;
  return isWorkload(object) ? object.spec.template?.spec : undefined;
}

/** Ordinary init containers and ephemeral containers are never ready while they run. */
function State({ status, runsOnce }: { readonly status: ContainerStatus | undefined; readonly runsOnce: boolean }) {
  const { running, waiting, terminated } = status?.state ?? {};
  const text = running
    ? podStatusText({ status: 'Running', ready: runsOnce || !!status?.ready })
    : (waiting?.reason ?? terminated?.reason ?? 'Not started');
  const last = terminated ?? status?.lastState?.terminated;
  return (
    <>
      <span class={`status ${toneOf(text)}`}>{text}</span>
      {last && (
        <small class="block">{`Last exit code ${last.exitCode}${last.reason ? ` (${last.reason})` : ''}`}</small>
      )}
    </>
  );
}

const amounts = ({ resources }: Container, name: string) =>
  `${resources?.requests?.[name] ?? '–'}\u00a0/\u00a0${resources?.limits?.[name] ?? '–'}`;

/** The containers of a pod, or of a workload's template. */
export function Containers({ object }: { readonly object: KubeObject }) {
  const spec = podSpecOf(object);
  if (!spec) return null;
  const statuses = isKind(object, pods) && [
    ...(object.status.initContainerStatuses ?? []),
    ...(object.status.containerStatuses ?? []),
    ...(object.status.ephemeralContainerStatuses ?? []),
  ];
  const { initContainers = [], containers, ephemeralContainers = [] } = spec;
  const rows = [...initContainers, ...containers, ...ephemeralContainers].map((container) => {
    const status = statuses ? statuses.find(({ name }) => name === container.name) : undefined;
    const init = initContainers.includes(container);
    return [
      `${container.name}${init ? ' (init)' : containers.includes(container) ? '' : ' (debug)'}`,
      <Copyable key="image" text={container.image ?? ''} label={`image of ${container.name}`}>
        <code class="image">{container.image}</code>
      </Copyable>,
      ...(statuses
        ? [
            <State
              key="state"
              status={status}
              runsOnce={init ? container.restartPolicy !== 'Always' : !containers.includes(container)}
            />,
            status?.restartCount ?? 0,
          ]
        : []),
      container.ports?.map(({ containerPort }) => containerPort).join(', ') ?? '–',
      amounts(container, 'cpu'),
      amounts(container, 'memory'),
    ];
  });
  return (
    <Card title="Containers" flush actions={<small>request / limit</small>}>
      <SimpleTable
        label="Containers"
        columns={['Name', 'Image', ...(statuses ? ['State', 'Restarts'] : []), 'Ports', 'CPU', 'Memory']}
        rows={rows}
      />
    </Card>
  );
}
