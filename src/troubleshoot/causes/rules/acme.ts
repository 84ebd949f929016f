// Why cert-manager gets no certificate for an Ingress. Only its Challenges say so.
import type { KubeObject, ResourceType } from '../../../kube/api/machinery/resource.ts';
import type { Ingress } from '../../../kube/api/networking/v1.gen.ts';
import { textAt } from '../../../kube/schema/json/fields.ts';
import type { Cluster } from '../model/cluster.ts';
import type { Fix } from '../model/command.ts';

const challenges: ResourceType = {
  group: 'acme.cert-manager.io',
  version: 'v1',
  resource: 'challenges',
  kind: 'Challenge',
  namespaced: true,
};

const IN_PLACE = 'acme.cert-manager.io/http01-edit-in-place';

export interface OpenChallenge {
  readonly challenge: KubeObject;
  readonly evidence: string;
  readonly fix: Fix;
}

/** A Challenge for one of the hosts that has not passed, and has a reason. */
export function openChallenge(ingress: Ingress, hosts: readonly string[], cluster: Cluster): OpenChallenge | undefined {
  const challenge = cluster
    .all(challenges, ingress.metadata.namespace)
    .find(
      (one) =>
        hosts.includes(textAt(one, 'spec', 'dnsName') ?? '') &&
        textAt(one, 'status', 'state') !== 'valid' &&
        textAt(one, 'status', 'reason'),
    );
  if (!challenge) return undefined;
  const reason = textAt(challenge, 'status', 'reason') ?? '';
  const isRestricted = ingress.metadata.annotations?.[IN_PLACE] === 'true' && /status code '40[134]'/.test(reason);
  const text = isRestricted
    ? `With ${IN_PLACE}, the Ingress's address lists, Middlewares and entry points apply to the challenge too. Remove that annotation and delete the Certificate, which cert-manager then creates again with a separate Ingress for the solver.`
    : textAt(challenge, 'spec', 'type') === 'HTTP-01'
      ? "Make the host's port 80 reach the solver's ingress class, from the cluster's pods and from the certificate authority."
      : "Check the issuer's DNS provider and the host's zone.";
  return { challenge, evidence: `Challenge ${challenge.metadata.name}: ${reason}`, fix: { text } };
}
