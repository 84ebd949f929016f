import type { Container, ContainerStatus, Pod, PodSpec, Probe } from '../../../../kube/api/core/v1.gen.ts';
import { dropInitContainerAnnotations, setPodSpecDefaults } from '../../../../kube/api/defaults/pod-spec-defaults.ts';
import { roundQuantities } from '../../../../kube/api/defaults/resource-list.ts';
import { hasPodResources } from '../../../../kube/api/helpers/pod-qos.ts';
import { containerTotals, quantityOf } from '../../../../kube/api/helpers/pod-resources.ts';
import type { Mutable } from '../../../../kube/api/machinery/resource.ts';
import { compareQuantities } from '../../../../kube/schema/scalars/quantity.ts';

/** Defaults that apply to pods but not to pod templates. */
export function setPodDefaults(pod: Mutable<Pod>): void {
  setDefaultsBelowPodLevel(pod);
  setPodLevelDefaults(pod.spec);
}

/** From 1.37, pod-level resources get their defaults only after admission, which may add or change containers. */
export function setDefaultsBelowPodLevel(pod: Mutable<Pod>): void {
  const { spec } = pod;
  if (pod.metadata.annotations) dropInitContainerAnnotations(pod.metadata);
  setPodSpecDefaults(spec);
  for (const container of allContainers(spec)) {
    const { limits } = container.resources;
    if (limits && Object.keys(limits).length > 0) {
      container.resources.requests = { ...limits, ...container.resources.requests };
    }
    if (!spec.hostNetwork) continue;
    for (const port of container.ports ?? []) port.hostPort ||= port.containerPort;
  }
  // A negative grace period becomes one second.
  if ((spec.terminationGracePeriodSeconds ?? 0) < 0) spec.terminationGracePeriodSeconds = 1;
  setPodStatusDefaults(pod);
  spec.enableServiceLinks ??= true;
}

/** From 1.38, a pod's HTTP probes and hooks also name their protocol. Those of a template do not. */
export function setDefaultsWithProtocols(pod: Mutable<Pod>): void {
  setDefaultsBelowPodLevel(pod);
  for (const { httpGet } of handlersOf(pod.spec)) if (httpGet) httpGet.protocol ??= 'HTTP1';
}

/** While servers are upgraded in turn, an older one stores pods without that default. Their updates must not add it. */
export function keepAbsentProtocols(spec: Mutable<PodSpec>, old: PodSpec): void {
  const before = handlersOf(old);
  for (const [i, { httpGet }] of handlersOf(spec).entries())
    if (httpGet?.protocol === 'HTTP1' && before[i]?.httpGet && !before[i].httpGet.protocol) delete httpGet.protocol;
}

function handlersOf(spec: Mutable<PodSpec>): Mutable<Pick<Probe, 'httpGet'>>[];
function handlersOf(spec: PodSpec): Pick<Probe, 'httpGet'>[];
function handlersOf({ containers = [], initContainers = [] }: PodSpec): Pick<Probe, 'httpGet'>[] {
  return [...containers, ...initContainers].flatMap(({ livenessProbe, readinessProbe, startupProbe, lifecycle }) =>
    [livenessProbe, readinessProbe, startupProbe, lifecycle?.postStart, lifecycle?.preStop].flatMap((one) => one ?? []),
  );
}

function roundStatusResources({
  allocatedResources,
  resources,
}: Mutable<Pick<ContainerStatus, 'allocatedResources' | 'resources'>>): void {
  roundQuantities(allocatedResources);
  roundQuantities(resources?.limits);
  roundQuantities(resources?.requests);
}

export function setPodStatusDefaults({ status }: Mutable<Pod>): void {
  if (!status) return;
  roundStatusResources(status);
  status.initContainerStatuses?.forEach(roundStatusResources);
  status.containerStatuses?.forEach(roundStatusResources);
  status.ephemeralContainerStatuses?.forEach(roundStatusResources);
  // podIP is the first of podIPs, and wins if they differ.
  if (!status.podIP && !status.podIPs) return;
  const first = status.podIPs?.[0]?.ip;
  if (!status.podIP) status.podIP = first;
  else if (status.podIP !== first) status.podIPs = [{ ip: status.podIP }];
}

const isHugePages = (name: string): boolean => name.startsWith('hugepages-');
const isPodLevel = (name: string): boolean => name === 'cpu' || name === 'memory' || isHugePages(name);

/** Pod-level hugepage limits come from the containers, unless the pod requests them (KEP-2837). */
function withHugePages(spec: PodSpec): Record<string, string> {
  const { limits = {}, requests = {} } = spec.resources ?? {};
  const totals = Object.entries(containerTotals(spec, 'limits'));
  return { ...Object.fromEntries(totals.filter(([name]) => isHugePages(name) && !(name in requests))), ...limits };
}

/** Pod-level requests are those of the containers, or else the pod-level limits. */
function requestsFor(spec: PodSpec, limits: Readonly<Record<string, string>>): Record<string, string> {
  const requests = { ...spec.resources?.requests };
  for (const [name, amount] of Object.entries(containerTotals(spec, 'requests'))) {
    if (isPodLevel(name) && !isHugePages(name)) requests[name] ??= amount;
  }
  for (const [name, amount] of Object.entries(limits)) if (isPodLevel(name)) requests[name] ??= amount;
  return requests;
}

/** Before 1.37, a pod without pod-level limits gets no defaults. */
function setPodLevelDefaults(spec: Mutable<PodSpec>): void {
  if (!hasPodResources(spec)) return;
  const limits = withHugePages(spec);
  if (Object.keys(limits).length > 0) setAmounts(spec, limits, requestsFor(spec, limits));
}

/** From 1.37, a request also gets a limit if every container has one: their total, but no less than the request. */
export function completePodLevelResources(spec: Mutable<PodSpec>): void {
  if (!hasPodResources(spec)) return;
  const limits = withHugePages(spec);
  const requests = requestsFor(spec, limits);
  const totals = containerTotals(spec, 'limits');
  const containers = [...allContainers(spec), ...(spec.ephemeralContainers ?? [])];
  for (const [name, request] of Object.entries(requests)) {
    const total = quantityOf(totals, name);
    if (total === undefined || !isPodLevel(name)) continue;
    if (containers.every(({ resources }) => resources?.limits?.[name] !== undefined))
      limits[name] ??= compareQuantities(request, total) > 0 ? request : total;
  }
  setAmounts(spec, limits, requests);
}

/** Replaces `resources`, which an update may share with the stored pod. */
function setAmounts(spec: Mutable<PodSpec>, limits: Record<string, string>, requests: Record<string, string>): void {
  const resources = Object.isFrozen(spec.resources) ? { ...spec.resources } : (spec.resources ?? {});
  if (Object.keys(limits).length > 0) resources.limits = limits;
  if (Object.keys(requests).length > 0) resources.requests = requests;
  spec.resources = resources;
}

const allContainers = (spec: Mutable<PodSpec>): Mutable<Container>[] => [
  ...(spec.containers ?? []),
  ...(spec.initContainers ?? []),
];
