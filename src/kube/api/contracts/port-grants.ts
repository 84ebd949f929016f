import type { ConfigMap } from '../core/v1.gen.ts';
import { dns1123LabelProblems } from '../machinery/names.ts';

/** The ConfigMap with which an administrator grants ports on the nodes to namespaces: `tcp-22: gitlab, gitea`. */
export const PORT_GRANTS = { namespace: 'kube-system', name: 'skiff-ports' } as const;

export type PortGrants = ConfigMap['data'];

const namespacesIn = (value: string): string[] => value.split(',').map((name) => name.trim());

export function isPortGranted(grants: PortGrants, namespace: string, protocol: string, port: number): boolean {
  const value = grants?.[`${protocol.toLowerCase()}-${port}`];
  return value !== undefined && namespacesIn(value).includes(namespace);
}

/** Why an entry of the ConfigMap is invalid. */
export function portGrantProblem(key: string, value: string): string | undefined {
  const [, port] = /^(?:tcp|udp|sctp)-([1-9]\d{0,4})$/.exec(key) ?? [];
  if (port === undefined || Number(port) > 65_535) return 'the key must be a protocol and a port, such as "tcp-443"';
  const isValid = namespacesIn(value).every((name) => dns1123LabelProblems(name).length === 0);
  return isValid ? undefined : 'the value must be namespaces, separated by commas';
}

/** The remedy for a port that `user` has. */
export function grantAdvice(user: string, namespace: string, protocol: string, port: number): string {
  const grant = `choose another, or have an administrator set ${protocol.toLowerCase()}-${port}=${namespace} in the ConfigMap ${PORT_GRANTS.namespace}/${PORT_GRANTS.name}`;
  // With a grant alone, Skiff's Ingresses would reach a controller that does not serve them.
  const isWeb = user === 'the ingress' && (port === 80 || port === 443);
  return isWeb ? `for another ingress controller, run "${HAND_OVER_COMMAND}". Otherwise ${grant}` : grant;
}

export const HAND_OVER_COMMAND = 'skiff ingress hand-over';
