// A machine whose client certificate has expired proves that it is the same node by signing its new CSR with the old key.
// The server stores nothing for this, so it works for nodes of any release.
import { sign, verify, X509Certificate } from 'node:crypto';
import type { CertificateSigningRequest } from '../../../kube/api/certificates/v1.gen.ts';
import type { Node } from '../../../kube/api/core/v1.gen.ts';
import type { KeyPair } from '../../../lib/x509/x509.ts';
import { nodeUserPrefix } from '../csrsigning/requests.ts';

const CERTIFICATE_ANNOTATION = 'skiff.dev/previous-certificate';
const SIGNATURE_ANNOTATION = 'skiff.dev/previous-key-signature';

const signedText = (request: string) => Buffer.from(`skiff node rejoin\n${request}`);

/** The proof annotations for a CSR. The signature covers `spec.request`, so they cannot be reused for another key. */
export const rejoinProof = (previous: KeyPair, request: string): Record<string, string> => ({
  [CERTIFICATE_ANNOTATION]: previous.cert,
  [SIGNATURE_ANNOTATION]: sign('sha256', signedText(request), previous.key).toString('base64'),
});

/** `caBundle` is the PEM of the CAs that the cluster trusts. A certificate without `serialPrefix` is revoked. */
export function hasRejoinProof(
  { metadata, spec }: CertificateSigningRequest,
  node: Node,
  caBundle: string,
  serialPrefix = '',
): boolean {
  const { [CERTIFICATE_ANNOTATION]: pem = '', [SIGNATURE_ANNOTATION]: signature = '' } = metadata.annotations ?? {};
  const authorities = caBundle.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  try {
    const previous = new X509Certificate(pem);
    return (
      authorities.some((ca) => previous.verify(new X509Certificate(ca).publicKey)) &&
      previous.serialNumber.startsWith(serialPrefix) &&
      previous.subject.split('\n').includes(`CN=${nodeUserPrefix}${node.metadata.name}`) &&
      // A certificate that expired before the Node was created belongs to an earlier node with the same name.
      previous.validToDate.getTime() >= Date.parse(node.metadata.creationTimestamp) &&
      verify('sha256', signedText(spec.request), previous.publicKey, Buffer.from(signature, 'base64'))
    );
  } catch {
    return false;
  }
}
