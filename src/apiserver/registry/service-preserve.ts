import type { ServiceSpec } from '../../api/core/v1.gen.ts';
import type { Mutable } from '../../api/resource.ts';
import { needsHealthCheck } from '../validation/service.ts';
import { needsNodePorts } from './service-node-ports.ts';

/**
 * An update that leaves out what was allocated keeps it, so that who made a Service from a manifest can send the manifest
 * again; and clusterIP and clusterIPs follow each other, for clients that know only the first.
 */
export function preserveAllocated(spec: Mutable<ServiceSpec>, old: ServiceSpec): void {
  if (spec.type !== 'ExternalName' && old.type !== 'ExternalName') {
    if (!spec.clusterIP) spec.clusterIP = old.clusterIP;
    if (!spec.clusterIPs?.length) keepIps(spec, old);
  }
  if (needsNodePorts(spec) && needsNodePorts(old)) keepNodePorts(spec, old);
  if (needsHealthCheck(spec) && needsHealthCheck(old)) spec.healthCheckNodePort ||= old.healthCheckNodePort;
  alignIps(spec, old);
}

function keepIps(spec: Mutable<ServiceSpec>, { clusterIPs }: ServiceSpec): void {
  if (clusterIPs?.length) spec.clusterIPs = [...clusterIPs];
}

/** Ports are known by their names: whatever else of one has changed, its node port stays. */
function keepNodePorts(spec: Mutable<ServiceSpec>, old: ServiceSpec): void {
  const asked = new Set(spec.ports?.map(({ nodePort }) => nodePort));
  const before = new Map(old.ports?.map(({ name = '', nodePort }) => [name, nodePort]));
  for (const port of spec.ports ?? []) {
    const kept = before.get(port.name ?? '');
    if (!port.nodePort && kept && !asked.has(kept)) port.nodePort = kept;
  }
}

function alignIps(spec: Mutable<ServiceSpec>, old: ServiceSpec): void {
  const [now = '', before = ''] = [spec.clusterIP, old.clusterIP];
  if (now === before) {
    if (!spec.clusterIPs?.length) keepIps(spec, old);
    return;
  }
  if ((spec.clusterIPs ?? []).join() !== (old.clusterIPs ?? []).join()) return;
  if (now === '') delete spec.clusterIPs;
  else spec.clusterIPs = [now];
}
