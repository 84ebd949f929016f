import type { PodCertificateRequest } from '../../../../kube/api/certificates/v1.gen.ts';
import { MIRROR_ANNOTATION } from '../../../../kube/api/machinery/annotations.ts';
import { quote } from '../../../../kube/schema/messages/quote.ts';
import { objectOf } from '../../admission/readers.ts';
import { type NodeWrite, podNamed } from './write.ts';

/**
 * Signers trust the identities in a request, so they must be those of a pod on the kubelet's node. The pod must also
 * mount a certificate of the signer, unless RBAC grants that signer.
 */
export async function podCertificateProblem(write: NodeWrite): Promise<string | undefined> {
  const { request, node, readers, authorizer } = write;
  const { namespace } = request.target;
  const { spec } = objectOf<PodCertificateRequest>(request);
  const pod = podNamed(write, spec.podName);
  const podName = quote(`${namespace}/${spec.podName}`);
  if (pod.spec.nodeName !== node) return `pod ${podName} is not running on node ${quote(node)}`;
  if (pod.metadata.annotations?.[MIRROR_ANNOTATION] !== undefined) return `pod ${podName} is a mirror pod`;
  const actual = [
    ['nodeName', node],
    ['nodeUID', readers.node(node)?.metadata.uid],
    ['podUID', pod.metadata.uid],
    ['serviceAccountName', pod.spec.serviceAccountName],
    ['serviceAccountUID', readers.serviceAccount(namespace, spec.serviceAccountName)?.metadata.uid],
  ] as const;
  const [wrong] = actual.find(([field, value]) => spec[field] !== value) ?? [];
  if (wrong) return `spec.${wrong} ${quote(spec[wrong])} does not match the running pod ${podName}`;

  const sources = (pod.spec.volumes ?? []).flatMap(({ projected }) => projected?.sources ?? []);
  if (sources.some(({ podCertificate }) => podCertificate?.signerName === spec.signerName)) return undefined;
  const verb = 'request-serviceaccounts-podcertificate-signer';
  const { allowed } = await authorizer.authorize({
    user: request.context.user,
    verb,
    group: 'certificates.k8s.io',
    version: 'v1',
    // In a role, a slash would name a subresource.
    resource: spec.signerName.replaceAll('/', ':'),
    subresource: '',
    namespace,
    name: spec.serviceAccountName,
    path: '',
  });
  if (allowed) return undefined;
  return `pod ${podName} has no podCertificate source for signer ${quote(spec.signerName)}, and the node lacks the verb ${verb} on it`;
}
