import type { Service, ServiceSpec } from '../../api/core/v1.gen.ts';
import { errors } from '../../api/errors.ts';
import type { Mutable } from '../../api/resource.ts';
import { fieldErrors, Path } from '../../schema/field-error.ts';
import { needsHealthCheck } from '../validation/service.ts';

/** Where node ports come from, and why one that was asked for cannot be had. */
export interface NodePorts {
  readonly next: () => number;
  readonly check: (port: number) => string | undefined;
}

/** Whether each of its ports has one on every node, unless it asks for none. */
export const hasNodePorts = ({ type }: ServiceSpec): boolean => type === 'NodePort' || type === 'LoadBalancer';

/** Whether ports that name none are given one. */
export const needsNodePorts = (spec: ServiceSpec): boolean =>
  hasNodePorts(spec) && (spec.type !== 'LoadBalancer' || spec.allocateLoadBalancerNodePorts !== false);

/**
 * Gives the ports of a Service node ports, in their order, and one for health checks. Throws for the first that cannot be
 * had. What the Service has no use for is left to validation.
 */
export function allocateNodePorts(service: Mutable<Service>, old: Service | undefined, from: NodePorts): void {
  const { spec } = service;
  if (hasNodePorts(spec)) {
    if (old) updateNodePorts(service, old, from);
    else createNodePorts(service, from);
  }
  // One that is there may not change.
  if (!needsHealthCheck(spec) || (old && needsHealthCheck(old.spec))) return;
  const { healthCheckNodePort: wanted } = spec;
  const why = wanted ? from.check(wanted) : undefined;
  if (why) throw errors.internal(`failed to allocate requested HealthCheck NodePort ${wanted}: ${why}`);
  spec.healthCheckNodePort ||= from.next();
}

function takeNodePort(service: Service, i: number, wanted: number, { check }: NodePorts): void {
  const why = check(wanted);
  if (why === undefined) return;
  const problem = fieldErrors.invalid(Path.of('spec', 'ports').index(i).child('nodePort'), wanted, why);
  throw errors.invalid({ group: '', kind: 'Service' }, service.metadata.name, [problem]);
}

/** Protocols of one port share a node port. */
function createNodePorts(service: Mutable<Service>, from: NodePorts): void {
  const ports = service.spec.ports ?? [];
  const given = new Map<number, number>();
  for (const [i, port] of ports.entries()) {
    if (!port.nodePort && !needsNodePorts(service.spec)) continue;
    const before = given.get(port.port);
    if (before === undefined) {
      const wanted = port.nodePort || ports.find((other) => other.port === port.port && other.nodePort)?.nodePort;
      if (wanted) takeNodePort(service, i, wanted, from);
      port.nodePort = wanted || from.next();
      given.set(port.port, port.nodePort);
    } else if (!port.nodePort) port.nodePort = before;
    else if (port.nodePort !== before) takeNodePort(service, i, port.nodePort, from);
  }
}

/** An update shares none by itself, and leaves those that share one as they are. */
function updateNodePorts(service: Mutable<Service>, old: Service, from: NodePorts): void {
  const had = new Set(old.spec.ports?.map(({ nodePort }) => nodePort));
  const seen = new Set<string>();
  for (const [i, port] of (service.spec.ports ?? []).entries()) {
    if (!port.nodePort && !needsNodePorts(service.spec)) continue;
    if (port.nodePort && !had.has(port.nodePort)) takeNodePort(service, i, port.nodePort, from);
    port.nodePort ||= from.next();
    had.add(port.nodePort);
    const shown = `{${port.protocol} ${port.nodePort}}`;
    if (seen.has(shown)) throw errors.unknown(`duplicate nodePort: ${shown}`);
    seen.add(shown);
  }
}
