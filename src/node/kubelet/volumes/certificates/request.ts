import { generateKeyPair, type KeyPairKeyObjectResult } from 'node:crypto';
import { promisify } from 'node:util';
import { podcertificaterequests } from '../../../../kube/api/certificates/v1.gen.ts';
import { nodes, type Pod, type PodCertificateProjection, serviceaccounts } from '../../../../kube/api/core/v1.gen.ts';
import type { Client } from '../../../../kube/client/client.ts';
import { quote } from '../../../../kube/schema/messages/quote.ts';
import { hasMlDsa, mlDsaPrivateKey } from '../../../../lib/x509/ml-dsa.ts';
import { encodeCertificateRequest, pem } from '../../../../lib/x509/x509.ts';

/** Asynchronous, because an RSA key takes seconds. */
const generate = promisify(generateKeyPair);

function generateKey(keyType: string): Promise<KeyPairKeyObjectResult> {
  const [, family, bits] = /^(RSA|ECDSAP)(\d+)$/.exec(keyType) ?? [];
  if (family === 'RSA') return generate('rsa', { modulusLength: Number(bits) });
  if (family === 'ECDSAP') return generate('ec', { namedCurve: `P-${bits}` });
  if (keyType === 'ED25519') return generate('ed25519');
  if (keyType.startsWith('MLDSA') && !hasMlDsa())
    throw new Error(`the key type ${keyType} needs Node.js 24.7 with OpenSSL 3.5; upgrade it, or use another type`);
  if (keyType === 'MLDSA44') return generate('ml-dsa-44');
  if (keyType === 'MLDSA65') return generate('ml-dsa-65');
  if (keyType === 'MLDSA87') return generate('ml-dsa-87');
  throw new Error(`unknown key type ${quote(keyType)}`);
}

/** Creates a PodCertificateRequest for a new key. Returns its name and the private key in PEM, which never leaves the node. */
export async function requestCertificate(
  client: Client,
  pod: Pod,
  source: PodCertificateProjection,
): Promise<{ readonly name: string; readonly key: string }> {
  const { namespace = '', name: podName, uid: podUID } = pod.metadata;
  const { nodeName = '', serviceAccountName = '' } = pod.spec;
  const [account, node] = await Promise.all([
    client.resource(serviceaccounts).get(namespace, serviceAccountName),
    client.resource(nodes).get('', nodeName),
  ]);
  const keys = await generateKey(source.keyType);
  const stub = encodeCertificateRequest({ ...keys, subject: { commonName: '', organizations: [] } });
  const { metadata } = await client.resource(podcertificaterequests).create(namespace, {
    metadata: {
      generateName: 'req-',
      ownerReferences: [{ apiVersion: 'v1', kind: 'Pod', name: podName, uid: podUID }],
    },
    spec: {
      signerName: source.signerName,
      podName,
      podUID,
      serviceAccountName,
      serviceAccountUID: account.metadata.uid,
      nodeName,
      nodeUID: node.metadata.uid,
      maxExpirationSeconds: source.maxExpirationSeconds,
      stubPKCS10Request: stub.toString('base64'),
      unverifiedUserAnnotations: source.userAnnotations,
    },
  });
  // The API promises PKCS #8 for every key type.
  const key = mlDsaPrivateKey(keys.privateKey) ?? keys.privateKey.export({ type: 'pkcs8', format: 'der' });
  return { name: metadata.name, key: pem('PRIVATE KEY', key) };
}
