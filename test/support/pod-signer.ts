/** For tests: a CA that answers PodCertificateRequests. */
import type { PodCertificateRequest } from '../../src/kube/api/certificates/v1.gen.ts';
import { formatTime } from '../../src/kube/schema/scalars/time.ts';
import {
  type CertificateOptions,
  createCertificate,
  decodeCertificateRequest,
  generateKey,
} from '../../src/lib/x509/x509.ts';

export const SIGNER = 'example.com/pods';
export const HOUR = 3_600_000;

/** A self-signed certificate in PEM; by default a CA. */
export function certificate(commonName: string, options: Partial<CertificateOptions> = {}): string {
  const { publicKey, privateKey: signingKey } = generateKey();
  const subject = { commonName, organizations: [] };
  return createCertificate({
    subject,
    publicKey,
    signingKey,
    notBefore: 0,
    notAfter: HOUR,
    isCa: true,
    usages: [],
    ...options,
  });
}

const outcome = (type: string, now: number) => [
  { type, status: 'True', reason: 'Test', message: 'by the test', lastTransitionTime: formatTime(now) },
];

/** The request with a certificate for two hours, to be renewed after one. */
export function issued(
  request: PodCertificateRequest,
  now: number,
  options: Partial<CertificateOptions> = {},
): PodCertificateRequest {
  const { publicKey } = decodeCertificateRequest(Buffer.from(request.spec.stubPKCS10Request, 'base64'), {
    acceptsMlDsa: true,
  });
  const given = { publicKey, isCa: false, notBefore: now, notAfter: now + 2 * HOUR, ...options };
  const status = {
    conditions: outcome('Issued', now),
    certificateChain: certificate(request.spec.podName, given),
    notBefore: formatTime(given.notBefore),
    beginRefreshAt: formatTime(now + HOUR),
    notAfter: formatTime(given.notAfter),
  };
  return { ...request, status };
}

export const denied = (request: PodCertificateRequest, now: number): PodCertificateRequest => ({
  ...request,
  status: { conditions: outcome('Denied', now) },
});
