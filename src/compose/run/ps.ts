import { type Container, type ContainerStatus, type Pod, pods, type Service, services } from '../../api/core/v1.gen.ts';
import { isPodTerminating } from '../../api/helpers/pod-status.ts';
import { objectName } from '../convert/manifest.ts';
import { listOwn, type Session, serviceOf } from './inventory.ts';
import { containerStatusOf } from './progress.ts';

export interface Replica {
  readonly service: string;
  readonly pod: string;
  readonly image: string;
  readonly status: string;
  readonly restarts: number;
  /** As "0.0.0.0:8080->80/tcp". */
  readonly ports: readonly string[];
}

/** One container of a service. */
export interface Instance {
  readonly service: string;
  readonly pod: Pod;
  readonly container: Container;
  readonly status: ContainerStatus | undefined;
}

/** The project's containers, or those of the named services. */
export async function selectInstances(
  session: Pick<Session, 'client' | 'project'>,
  names: readonly string[],
): Promise<Instance[]> {
  const all = (await listOwn(session, pods)).flatMap((pod) =>
    pod.spec.containers.map((container, i) => ({
      service: (i === 0 && serviceOf(pod)) || container.name,
      pod,
      container,
      status: containerStatusOf(pod, container.name),
    })),
  );
  return all.filter(({ container }) => names.length === 0 || names.map(objectName).includes(container.name));
}

export async function listReplicas(
  session: Pick<Session, 'client' | 'project'>,
  names: readonly string[],
): Promise<Replica[]> {
  const [found, all] = await Promise.all([selectInstances(session, names), listOwn(session, services)]);
  return found.map((instance) => {
    const { service, pod, container, status } = instance;
    return {
      service,
      pod: pod.metadata.name,
      image: container.image ?? '',
      status: statusOf(instance),
      restarts: status?.restartCount ?? 0,
      ports: [...all.filter((one) => serviceOf(one) === service).flatMap(publishedPorts), ...hostPorts(container)],
    };
  });
}

function statusOf({ pod, container, status }: Instance): string {
  if (isPodTerminating(pod)) return 'stopping';
  const { running, terminated, waiting } = status?.state ?? {};
  if (terminated) return `exited (${terminated.exitCode})`;
  if (!running)
    return `waiting (${waiting?.reason ?? pod.status.conditions?.find(({ reason }) => reason)?.reason ?? 'Pending'})`;
  if (!container.readinessProbe) return 'running';
  return status?.ready ? 'running (healthy)' : 'running (not healthy)';
}

function publishedPorts({ spec, status }: Service): string[] {
  const address = spec.loadBalancerSourceRanges?.length ? '127.0.0.1' : '0.0.0.0';
  const pending = spec.type === 'LoadBalancer' && !status.loadBalancer?.ingress?.length ? ' (pending)' : '';
  return (spec.ports ?? []).map(
    ({ port, nodePort = port, targetPort, protocol = 'TCP' }) =>
      `${address}:${nodePort}->${targetPort}/${protocol.toLowerCase()}${pending}`,
  );
}

const hostPorts = ({ ports = [] }: Container): string[] =>
  ports.flatMap(({ hostIP = '0.0.0.0', hostPort, containerPort, protocol = 'TCP' }) =>
    hostPort ? `${hostIP}:${hostPort}->${containerPort}/${protocol.toLowerCase()}` : [],
  );
