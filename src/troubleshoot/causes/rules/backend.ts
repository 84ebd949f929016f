// The step from a route to a Service.

import { nodes, type Pod, type Service, services } from '../../../kube/api/core/v1.gen.ts';
import { isPodReady } from '../../../kube/api/helpers/pod-status.ts';
import { refOf } from '../../../kube/api/machinery/object-ref.ts';
import type { KubeObject } from '../../../kube/api/machinery/resource.ts';
import { networkpolicies } from '../../../kube/api/networking/v1.gen.ts';
import { listAt, textAt } from '../../../kube/schema/json/fields.ts';
import { APPLY_MS, type Cause, needed, since } from '../model/cause.ts';
import type { Cluster } from '../model/cluster.ts';
import { byEditing, type Command, createNamed, type Fix, Input, patch } from '../model/command.ts';
import { loosens, SAFE } from '../model/risk.ts';
import { closest, listed, similarName, title } from '../model/text.ts';
import { expose, isWebPort, namesakeOf, portRisk } from './exposure.ts';
import { proxyRefusedByMesh } from './mesh.ts';
import { allow, blocked, connectionBlocked, isolationKey } from './network-policy.ts';
import { declaredPorts } from './ports.ts';
import { portCause, samplesOf, targetPortOf } from './service.ts';

export interface Backend {
  readonly namespace: string;
  readonly name: string;
  readonly port: number | string | undefined;
  /** The JSON pointer of the reference, which has the fields name and port. */
  readonly at: string;
}

const MAX_BACKENDS = 100;
const MAX_PROXIES = 50;

const isSkiffs = (controller = '') => controller.startsWith('skiff.dev/');

/** `controller` is the name of the route's controller, if its class is known. */
export function backendCauses(
  route: KubeObject,
  backends: readonly Backend[],
  controller: string | undefined,
  cluster: Cluster,
): Cause[] {
  const groups = [...Map.groupBy(backends, ({ namespace, name, port }) => `${namespace}/${name}:${port}`).values()];
  if (groups.length > MAX_BACKENDS)
    cluster.gaps.add(`Only the first ${MAX_BACKENDS} backends of ${title(refOf(route))} were checked.`);
  return groups.slice(0, MAX_BACKENDS).flatMap((uses) => {
    const [backend] = uses;
    // The AWS load balancer controller takes such a backend from an annotation.
    if (!backend || backend.port === 'use-annotation') return [];
    const subject = refOf(route);
    const { namespace, name, port } = backend;
    const set = (field: string, value: unknown): Command =>
      patch(
        subject,
        uses.map(({ at }) => ({ op: 'add', path: `${at}/${field}`, value })),
        'json',
      );
    const found = (reason: string, cause: string, fix: Fix): Cause => ({
      reason,
      layer: 'applications',
      subject,
      cause,
      fix,
      paths: [...new Set(uses.flatMap(({ at }) => pathsAt(route, at)))],
      after: since(route.metadata.creationTimestamp, APPLY_MS),
    });
    const service = cluster.get(services, namespace, name);
    if (!service) {
      if (!cluster.lacks(services, namespace, name)) return [];
      const all = cluster.names(services, namespace).filter((one) => one !== 'kubernetes');
      const cause = `Its backend Service ${name} does not exist in namespace ${namespace}.`;
      const fix = missingServiceFix(route, backend, all, cluster);
      return [{ ...found('BackendNotFound', cause, fix), evidence: [similarName('Service', closest(name, all))] }];
    }
    const { ports = [], selector, type } = service.spec;
    const servicePort =
      ports.find((one) => (one.port === port || one.name === port) && (one.protocol ?? 'TCP') === 'TCP') ??
      ports.find((one) => one.port === port);
    if (!servicePort && type !== 'ExternalName') {
      const same = ports.find(({ targetPort }) => targetPort === port);
      const { port: meant, name: label } = same ?? ports[0] ?? {};
      const risk =
        same || (meant && ports.length === 1 && !/443\b|https/.test(String(port)) && isWebPort(meant, label))
          ? SAFE
          : loosens(`Port ${meant} is a guess, and the route would publish it.`);
      const fix = meant
        ? {
            text: `Use port ${meant}.`,
            commands: [set('port', route.kind === 'Ingress' ? { number: meant } : meant)],
            risk,
          }
        : byEditing('Give the Service a port.', refOf(service));
      return [
        found(
          'BackendPortNotFound',
          `Its backend Service ${name} has no port ${port} (it has: ${listed(ports.map((one) => one.port))}).`,
          fix,
        ),
      ];
    }
    const samples = samplesOf(selector ? cluster.podsWith(namespace, selector) : []);
    const direct = samples.flatMap((pod) => {
      const target = servicePort && targetPortOf(servicePort, pod);
      const closed = servicePort && portCause(service, servicePort, pod, samples, true, cluster);
      if (closed || !target) return closed ?? [];
      const refused = isSkiffs(controller) ? proxyRefusedByMesh(pod, target, cluster) : undefined;
      return [proxyBlocked(pod, target, service, controller, cluster) ?? [], refused ?? []].flat();
    });
    return [...direct, ...needed(cluster.causesOf(service), servicePort?.port)];
  });
}

/** The requests that the rule of a backend matches. */
function pathsAt(route: KubeObject, at: string): string[] {
  const [, i, j] = /^\/spec\/rules\/(\d+)(?:\/http\/paths\/(\d+))?/.exec(at) ?? [];
  const rule = listAt(route, 'spec', 'rules')[Number(i)];
  if (!rule) return ['any other path'];
  if (j) return [`${textAt(rule, 'host') ?? ''}${textAt(listAt(rule, 'http', 'paths')[Number(j)], 'path') ?? '/'}`];
  const matches = listAt(rule, 'matches');
  return matches.length > 0 ? matches.map((match) => textAt(match, 'path', 'value') ?? '/') : ['/'];
}

function missingServiceFix(
  route: KubeObject,
  { namespace, name, port }: Backend,
  all: readonly string[],
  cluster: Cluster,
): Fix {
  const workload = namesakeOf(namespace, name, cluster);
  if (workload && typeof port === 'number') {
    const pod = cluster.podsWith(namespace, {}).find((one) => cluster.workloadOf(one) === workload);
    const target = (pod && declaredPorts(pod)[0]?.containerPort) ?? port;
    return expose(workload, { port, target }, target === port ? SAFE : portRisk(pod, target), cluster);
  }
  const text = `Create it, or name a Service of this namespace (${listed(all)}).${route.kind === 'Ingress' ? ' An Ingress cannot reach another namespace.' : ''}`;
  return byEditing(text, refOf(route));
}

/** The app.kubernetes.io/name of the pods of well-known controllers. */
const CONTROLLER_PODS = new Map([
  ['k8s.io/ingress-nginx', 'ingress-nginx'],
  ['traefik.io/ingress-controller', 'traefik'],
  ['traefik.io/gateway-controller', 'traefik'],
]);

/** 10.244.1.0/24 gives 10.244.1.1, and fd00:1::/64 gives fd00:1::1. */
const firstAddress = (cidr: string): string =>
  cidr.includes(':')
    ? cidr.replace(/([\da-f]*)\/\d+$/, (_, last: string) => (Number.parseInt(last || '0', 16) + 1).toString(16))
    : cidr.replace(/(\d+)\/\d+$/, (_, last: string) => String(Number(last) + 1));

function proxyBlocked(
  sample: Pod,
  port: number,
  service: Service,
  controller: string | undefined,
  cluster: Cluster,
): Cause | undefined {
  if (cluster.all(networkpolicies, sample.metadata.namespace).length === 0 || !controller) return undefined;
  const name = CONTROLLER_PODS.get(controller);
  if (name) {
    const proxy = cluster.podsWith('', { 'app.kubernetes.io/name': name }).find(isPodReady);
    return proxy && connectionBlocked(proxy, sample, port, cluster);
  }
  if (!isSkiffs(controller)) return undefined;
  // Skiff's proxy runs on every node. Through an overlay, its source is the first address of the node's pod range.
  const proxies = cluster
    .all(nodes)
    .slice(0, MAX_PROXIES)
    .map(({ metadata, spec, status }) => ({
      node: metadata.name,
      addresses: [
        ...(status.addresses ?? []).flatMap(({ type, address }) => (type === 'InternalIP' ? address : [])),
        ...(spec.podCIDRs ?? []).map(firstAddress),
      ],
    }));
  const denied = proxies.flatMap(({ node, addresses }) => {
    const [denial] =
      (node !== sample.spec.nodeName &&
        cluster.source.denials({ from: { addresses }, to: sample, protocol: 'TCP', port })) ||
      [];
    return denial ? [{ node, denial }] : [];
  });
  const [first] = denied;
  if (!first) return undefined;
  const from = proxies.flatMap(({ addresses }) =>
    addresses.map((address) => ({ ipBlock: { cidr: `${address}/${address.includes(':') ? 128 : 32}` } })),
  );
  const what = `connections from the ingress proxy of node ${listed(denied.map(({ node }) => node))} to port ${port} of pod ${sample.metadata.name}, behind Service ${service.metadata.name}`;
  const command = allow(sample, 'from-ingress', 'ingress', { from, ports: [{ protocol: 'TCP', port }] }, cluster);
  return { ...blocked(sample, first.denial, what, [command]), key: isolationKey(sample, port, cluster) };
}

/** The remedy for a certificate that does not exist. */
export const createTlsSecret = (namespace: string, name: string): Command =>
  createNamed(
    ['secret', 'tls'],
    namespace,
    name,
    ['--cert=', new Input('CERT_FILE', 'the certificate, as a PEM file')],
    ['--key=', new Input('KEY_FILE', 'its private key, as a PEM file')],
  );
