/** Makes someone else's pod run only the test's scripts, and touch nothing outside the private host. */

import type { Container, LifecycleHandler, PodSpec, Probe, Volume } from '../../src/kube/api/core/v1.gen.ts';
import { isSidecar } from '../../src/kube/api/helpers/pod-containers.ts';
import { quantityMillis } from '../../src/kube/schema/scalars/quantity.ts';
import { HOST_PATHS } from './features/volumes.ts';
import { CALL, imageName, RUN } from './images.ts';

/** These act only on the container's own files, processes and network. */
const LOCAL_CAPABILITIES =
  /^(CAP_)?(CHOWN|DAC_OVERRIDE|FOWNER|KILL|SETGID|SETUID|SYS_CHROOT|NET_BIND_SERVICE|NET_RAW)$/;
/** With more, a small machine would run the pods one at a time. */
const MAX_CPU_REQUEST = 50;

function confinedVolume(volume: Volume, directory: string): Volume {
  const { name, hostPath, configMap, secret, downwardAPI, projected, emptyDir } = volume;
  if (hostPath) return { name, hostPath: { path: `${HOST_PATHS}/${directory}/${name}`, type: 'DirectoryOrCreate' } };
  return (configMap ?? secret ?? downwardAPI ?? projected ?? emptyDir) ? volume : { name, emptyDir: {} };
}

function confinedHandler({ exec, httpGet, tcpSocket, sleep }: LifecycleHandler): LifecycleHandler {
  if (exec) return { exec: { command: [CALL, '0', ...(exec.command ?? [])] } };
  if (httpGet) return { httpGet: { ...httpGet, scheme: 'HTTP', host: undefined } };
  return sleep ? { sleep: { seconds: 1 } } : { tcpSocket: tcpSocket && { port: tcpSocket.port } };
}

function confinedProbe(probe: Probe | undefined): Probe | undefined {
  if (!probe) return undefined;
  const handler = confinedHandler(probe.grpc ? { tcpSocket: { port: probe.grpc.port } } : probe);
  return { ...handler, periodSeconds: probe.exec ? 5 : 1, timeoutSeconds: 30, failureThreshold: 1000 };
}

function confinedContainer(container: Container, exits: boolean): Container {
  const { command = [], args, securityContext, resources, ports = [], lifecycle, volumeMounts } = container;
  const [livenessProbe, readinessProbe, startupProbe] = [
    container.livenessProbe,
    container.readinessProbe,
    container.startupProbe,
  ].map(confinedProbe);
  const served = [livenessProbe, readinessProbe, startupProbe, lifecycle?.preStop].flatMap((handler) => {
    const port = (handler?.httpGet ?? handler?.tcpSocket)?.port;
    return ports.find(({ name }) => name === port)?.containerPort ?? port ?? [];
  });
  const words = ['run', ...(exits ? ['exit=0'] : []), ...new Set(served.map((port) => `serve=${port}`))];
  const cpu = quantityMillis(resources?.requests?.cpu) > MAX_CPU_REQUEST && { cpu: `${MAX_CPU_REQUEST}m` };
  const { capabilities } = securityContext ?? {};
  return {
    ...container,
    image: imageName('numeric'),
    imagePullPolicy: 'IfNotPresent',
    command: [RUN, words.join(), ...command],
    args,
    resources: { ...resources, requests: { ...resources?.requests, ...cpu } },
    securityContext: securityContext && {
      ...securityContext,
      privileged: securityContext.privileged && false,
      capabilities: capabilities && {
        ...capabilities,
        add: capabilities.add?.filter((name) => LOCAL_CAPABILITIES.test(name)),
      },
    },
    volumeMounts: volumeMounts?.map((mount) =>
      mount.mountPropagation === 'Bidirectional' ? { ...mount, mountPropagation: 'HostToContainer' } : mount,
    ),
    volumeDevices: undefined,
    livenessProbe,
    readinessProbe,
    startupProbe,
    lifecycle: lifecycle && {
      postStart: lifecycle.postStart && confinedHandler(lifecycle.postStart),
      preStop: lifecycle.preStop && confinedHandler(lifecycle.preStop),
    },
  };
}

/** The host's namespaces are those of the private host, so a pod may keep them. */
export function confined(spec: PodSpec, directory: string): PodSpec {
  return {
    ...spec,
    nodeSelector: undefined,
    affinity: undefined,
    runtimeClassName: undefined,
    volumes: spec.volumes?.map((volume) => confinedVolume(volume, directory)),
    initContainers: spec.initContainers?.map((container) => confinedContainer(container, !isSidecar(container))),
    containers: spec.containers.map((container) => confinedContainer(container, false)),
  };
}
