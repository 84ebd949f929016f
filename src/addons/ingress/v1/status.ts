import { HAND_OVER_COMMAND } from '../../../kube/api/contracts/port-grants.ts';
import type { IngressLoadBalancerIngress, IngressPortStatus } from '../../../kube/api/networking/v1.gen.ts';
import { type HttpListener, type Problem, refKey } from '../model/model.ts';
import type { NodeReport } from '../model/source.ts';
import type { Warning } from './annotations/annotation-reader.ts';
import { HELD_BACK } from './annotations/held-back.ts';
import { OWNER } from './classes/class.ts';

/** An Ingress has no conditions, so the reasons of these warnings go into the `error` of its ports. */
const FAULTS = [
  HELD_BACK,
  'UnservedRestriction',
  'InvalidAnnotation',
  'UnsupportedAnnotation',
  'InvalidBackend',
  'InvalidPath',
  'InvalidRule',
  'PathConflict',
  'HostReserved',
];

const isOwn = ({ object }: Problem) => refKey(object) === refKey(OWNER);

/** What keeps nodes from serving any Ingress on a port. */
export function listenerWarnings(nodes: readonly NodeReport[]): Warning[] {
  return nodes.flatMap(({ node, problems }) =>
    problems.filter(isOwn).map(({ reason, message, listener }) => {
      const remedy =
        reason === 'ProxyUnavailable'
          ? ''
          : ` Free the port, or set ${listener}-port in ConfigMap kube-system/skiff-ingress.`;
      const other = /LoadBalancer Service|\bpod\b/.test(message)
        ? ` If that is an ingress controller, run "${HAND_OVER_COMMAND}".`
        : '';
      return { reason, message: `On node ${node}, ${message}.${remedy}${other}` };
    }),
  );
}

/** The value of status.loadBalancer.ingress. Ports are listed only if one has an error. */
export function addressesFor(
  nodes: readonly NodeReport[],
  listeners: readonly HttpListener[],
  warnings: readonly Warning[],
): IngressLoadBalancerIngress[] {
  return nodes.flatMap(({ addresses, problems }) => {
    const ports = listeners.map(({ name, port, tls }): IngressPortStatus => {
      const error =
        problems.find((problem) => isOwn(problem) && problem.listener === name) ??
        warnings.find(({ reason }) => FAULTS.includes(reason) || (tls && reason === 'InvalidCertificate'));
      return { port, protocol: 'TCP', ...(error && { error: error.reason }) };
    });
    const fixed = listeners[0]?.address;
    return (fixed ? [fixed] : addresses).map((ip) => (ports.some(({ error }) => error) ? { ip, ports } : { ip }));
  });
}
