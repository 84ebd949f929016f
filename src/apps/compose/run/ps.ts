import { controlOf } from '../../../kube/api/contracts/container-control.ts';
import { type Container, pods, type Service, services } from '../../../kube/api/core/v1.gen.ts';
import { isPodTerminating } from '../../../kube/api/helpers/pod-status.ts';
import { type Instance, instancesOf } from './instances.ts';
import { listOwn, type Session, serviceOf } from './inventory.ts';

export interface Replica {
  readonly service: string;
  readonly pod: string;
  readonly image: string;
  readonly status: string;
  readonly restarts: number;
  /** As "0.0.0.0:8080->80/tcp". */
  readonly ports: readonly string[];
}

/** The project's containers, or those of the named services. */
export async function selectInstances(
  session: Pick<Session, 'client' | 'project'>,
  names: readonly string[],
): Promise<Instance[]> {
  return instancesOf(await listOwn(session, pods), names);
}

export async function listReplicas(
  session: Pick<Session, 'client' | 'project'>,
  names: readonly string[],
  onHost = (publisher: Publisher) => publisher,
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
      ports: publishersOf(instance, all).map(onHost).map(formatPublisher),
    };
  });
}

function statusOf({ pod, container, status, state, exitCode }: Instance): string {
  if (isPodTerminating(pod)) return 'stopping';
  const { running, terminated, waiting } = status?.state ?? {};
  if (state === 'exited' && exitCode !== undefined) return `exited (${exitCode})`;
  if (state === 'created' && controlOf(pod, container.name)?.stop) return state;
  if (terminated) return `exited (${terminated.exitCode})`;
  if (!running)
    return `waiting (${waiting?.reason ?? pod.status.conditions?.find(({ reason }) => reason)?.reason ?? 'Pending'})`;
  if (!container.readinessProbe) return 'running';
  return status?.ready ? 'running (healthy)' : 'running (not healthy)';
}

export interface Publisher {
  readonly address: string;
  readonly published: number;
  readonly target: number;
  readonly protocol: string;
  readonly isPending?: boolean;
}

/** `all` are the project's Services. */
export const publishersOf = ({ pod, container }: Instance, all: readonly Service[]): Publisher[] => [
  ...all
    .filter((one) => serviceOf(one) === serviceOf(pod) && pod.spec.containers[0] === container)
    .flatMap(publishedPorts),
  ...hostPorts(container),
];

export const formatPublisher = ({ address, published, target, protocol, isPending }: Publisher): string =>
  `${address}:${published}->${target}/${protocol}${isPending ? ' (pending)' : ''}`;

function publishedPorts({ spec, status }: Service): Publisher[] {
  if (spec.type !== 'LoadBalancer' && spec.type !== 'NodePort') return [];
  return (spec.ports ?? []).map(({ port, nodePort = port, targetPort, protocol = 'TCP' }) => ({
    address: spec.loadBalancerSourceRanges?.length ? '127.0.0.1' : '0.0.0.0',
    published: nodePort,
    target: Number(targetPort),
    protocol: protocol.toLowerCase(),
    isPending: spec.type === 'LoadBalancer' && !status.loadBalancer?.ingress?.length,
  }));
}

const hostPorts = ({ ports = [] }: Container): Publisher[] =>
  ports.flatMap(({ hostIP: address = '0.0.0.0', hostPort: published, containerPort: target, protocol = 'TCP' }) =>
    published ? { address, published, target, protocol: protocol.toLowerCase() } : [],
  );
